// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A shorter form of a leaf whose items resemble each other, as a stream's ids and field names do. It exists only in
/// memory.
///
/// The first item stands as it is, for searches. Each further one has its length and then runs. A run has the number of
/// bytes that equal those at the same place of the previous item, the number of other bytes, and those other bytes.
enum LeafCompression {
    private static let longestRun = Int(UInt8.max)
    /// The bytes of one copy, which is faster than a call for each run. Both forms have room for a last step.
    private static let step = MemoryLayout<UInt128>.size

    static func compress(_ packed: Bytes) -> [UInt8] {
        var items = PackedItems(packed)
        guard var previous = items.next() else { return [] }
        var writer = ByteWriter(capacity: packed.count)
        writer.bytes += packed.part(0..<items.offset)
        while case let lengthOffset = items.offset, let item = items.next() {
            // A decoded length may have more bytes than it needs, and the leaf must expand to the same size.
            writer.bytes += packed.part(lengthOffset..<items.offset - item.count)
            @inline(__always) func repeated(from start: Int) -> Int {
                guard start < min(item.count, previous.count), item[start] == previous[start] else { return 0 }
                return item.part(start..<item.count).sharedLength(with: previous.part(start..<previous.count))
            }
            var end = 0
            while end < item.count {
                let same = min(longestRun, repeated(from: end))
                let start = end + same
                end = start
                // A new run costs two bytes.
                while end < min(item.count, start + longestRun), repeated(from: end) <= 2 { end += 1 }
                writer.bytes.append(UInt8(same))
                writer.bytes.append(UInt8(end - start))
                writer.bytes += item.part(start..<end)
            }
            previous = item
        }
        writer.bytes += repeatElement(0, count: step)
        // The copy has no spare room.
        return writer.bytes.withUnsafeBytes { Array($0) }
    }

    static func expand(_ compressed: Bytes, toBytes total: Int) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: total + step) { buffer, count in
            var written = 0
            defer { count = written }
            let packed = UnsafeMutableRawBufferPointer(buffer)
            @inline(__always) func write(_ bytes: Bytes) {
                guard let source = bytes.baseAddress, written + bytes.count <= total else {
                    invariantFailure("a compressed leaf is damaged")
                }
                var offset = 0
                repeat {
                    let word = source.loadUnaligned(fromByteOffset: offset, as: UInt128.self)
                    packed.storeBytes(of: word, toByteOffset: written + offset, as: UInt128.self)
                    offset += step
                } while offset < bytes.count
                written += bytes.count
            }
            var rest = PackedItems(compressed)
            let firstLength = rest.next()?.count ?? 0
            write(compressed.part(0..<rest.offset))
            var previous = written - firstLength
            while written < total {
                let lengthOffset = rest.offset
                let length = rest.takeLength()
                write(compressed.part(lengthOffset..<rest.offset))
                let start = written
                while written < start + length {
                    let run = rest.take(2)
                    let source = previous + written - start
                    write(Bytes(packed).part(source..<source + Int(run[0])))
                    write(rest.take(Int(run[1])))
                }
                previous = start
            }
        }
    }
}

extension Bytes {
    @inline(__always)
    fileprivate func part(_ offsets: Range<Int>) -> Bytes { Bytes(rebasing: self[offsets]) }
}

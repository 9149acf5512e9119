// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// What a power cut does to bytes that were written and not synced.
package enum Tear: CaseIterable, Sendable {
    /// The loss of all of them, and of all names that were not synced.
    case everything
    /// The loss of all from some byte on.
    case prefix
    /// The same, with flipped bits in what survives.
    case flipped
    /// The loss of any sectors.
    case holes
}

/// A file or a folder, both as programs see it and as the disk has it.
final class Inode {
    private static let sectorBytes = 512
    static let blockBytes = 4_096

    let isFolder: Bool
    private(set) var bytes: [UInt8] = []
    private(set) var syncedBytes: [UInt8] = []
    /// The writes since the last sync, in their order.
    private var dirty: [Range<Int>] = []
    /// The least length since the last sync.
    private var shortest = 0
    var isDamaged = false

    private(set) var names = OrderedMap<String, Inode>()
    /// The names at the last sync, and after each change since.
    private var nameHistory = [OrderedMap<String, Inode>()]

    init(isFolder: Bool) { self.isFolder = isFolder }

    var syncedNames: OrderedMap<String, Inode> { nameHistory[0] }
    var usedBytes: Int { names.reduce(Self.room(for: bytes.count)) { $0 + $1.value.usedBytes } }

    static func room(for length: Int) -> Int { (length + blockBytes - 1) / blockBytes * blockBytes }

    func write(_ new: UnsafeRawBufferPointer, at offset: Int) {
        let range = offset..<offset + new.count
        if range.upperBound > bytes.count { resize(to: range.upperBound) }
        bytes.withUnsafeMutableBytes { UnsafeMutableRawBufferPointer(rebasing: $0[range]).copyMemory(from: new) }
        if dirty.last != range { dirty.append(range) }
    }

    func resize(to length: Int) {
        bytes.resize(to: length)
        shortest = min(shortest, length)
    }

    func changeNames(_ change: (inout OrderedMap<String, Inode>) -> Void) {
        change(&names)
        nameHistory.append(names)
    }

    func sync() {
        if isFolder { nameHistory = [names] }
        syncLength()
        for range in dirty { store(range.clamped(to: bytes.indices)) }
        dirty.removeAll(keepingCapacity: true)
    }

    /// As on ext4 and XFS, the pages stay readable, and no later sync writes them.
    func failSync() { dirty = [] }

    private func syncLength() {
        syncedBytes.resize(to: shortest)
        syncedBytes.resize(to: bytes.count)
        shortest = bytes.count
    }

    private func store(_ range: Range<Int>) {
        bytes.withUnsafeBytes { source in
            syncedBytes.withUnsafeMutableBytes {
                UnsafeMutableRawBufferPointer(rebasing: $0[range]).copyMemory(from: .init(rebasing: source[range]))
            }
        }
    }

    /// Changes synced bytes behind the back of all programs.
    func damage(_ change: (inout [UInt8]) -> Void) {
        sync()
        change(&bytes)
        syncedBytes = bytes
        shortest = bytes.count
        isDamaged = true
    }

    /// Returns what a power cut would leave of it. A folder keeps the changes of its names up to some point, as a
    /// filesystem's journal does.
    func afterPowerCut(_ tear: Tear, _ random: inout SeededRandom) -> Inode {
        let left = Inode(isFolder: isFolder)
        left.isDamaged = isDamaged
        let kept = tear == .everything ? 0 : Int(random.below(UInt64(nameHistory.count)))
        for (name, child) in nameHistory[kept] { left.names[name] = child.afterPowerCut(tear, &random) }
        left.nameHistory = [left.names]
        left.syncedBytes = syncedBytes
        // Each file draws one number whatever it holds, because a lock file has the id of the real process.
        var own = SeededRandom(seed: random.next())
        if tear != .everything, own.chance(3, in: 4) {
            left.bytes = bytes
            left.shortest = shortest
            left.syncLength()
            left.store(dirty.flatMap { Self.sectors(of: $0.clamped(to: bytes.indices)) }, tear, &own)
        }
        left.bytes = left.syncedBytes
        left.shortest = left.bytes.count
        return left
    }

    /// A sector that held data is replaced as a whole or not at all. Only unused bytes can end up as rubbish.
    private func store(_ pieces: [Range<Int>], _ tear: Tear, _ random: inout SeededRandom) {
        let whole = Int(random.below(UInt64(pieces.count) + 1))
        for (place, piece) in pieces.enumerated() {
            let isUnused = syncedBytes[piece].allSatisfy { $0 == 0 }
            let someByte = piece.lowerBound + Int(random.below(UInt64(piece.count)))
            if tear == .holes ? random.chance(1, in: 2) : place < whole {
                store(piece)
                if tear == .flipped, isUnused, random.chance(1, in: 2) { syncedBytes[someByte] ^= 1 << random.below(8) }
            } else if place == whole, isUnused {
                store(piece.lowerBound..<someByte)
            }
        }
    }

    private static func sectors(of range: Range<Int>) -> [Range<Int>] {
        stride(from: range.lowerBound / sectorBytes * sectorBytes, to: range.upperBound, by: sectorBytes)
            .map { ($0..<$0 + sectorBytes).clamped(to: range) }.filter { !$0.isEmpty }
    }
}

extension [UInt8] {
    fileprivate mutating func resize(to length: Int) {
        if length < count { self = Array(self[..<length]) }
        if length > count { self += [UInt8](repeating: 0, count: length - count) }
    }
}

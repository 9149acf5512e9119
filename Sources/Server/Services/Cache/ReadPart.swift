// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclinePorts

/// The part of a value that a command shows. Only that part takes room while the result waits for its turn.
package enum ReadPart: Sendable, Equatable {
    case presence
    case length
    case fields([BitField])
    /// Both ends are included, and negative ones count from the end.
    case range(Int64, Int64)
    indirect case bits(BitQuestion)

    /// Whether it may be as long as the value.
    var needsRoom: Bool { if case .range = self { true } else { false } }

    /// Returns a result that has the same answer.
    package func extract(from result: CacheResult) -> CacheResult {
        if case .reads(let reads) = result { return .count(UInt64(reads.count { $0.value != nil })) }
        guard case .read(var read) = result else { return result }
        let value = read.value ?? []
        if read.value != nil { read.value = [] }
        return value.withUnsafeBytes { extract(from: $0, of: read) }
    }

    /// Does the same for a line, whose value is not copied.
    func extract(from hit: CacheHit) -> CacheResult {
        let read = CacheRead(
            value: hit.exists ? [] : nil,
            version: hit.version,
            remaining: hit.remaining,
            state: hit.state
        )
        return extract(from: hit.value, of: read)
    }

    private func extract(from value: UnsafeRawBufferPointer, of read: CacheRead) -> CacheResult {
        guard read.collection == nil else { return .read(read) }
        switch self {
        case .presence: return .read(read)
        case .length: return .count(UInt64(value.count))
        case .fields(let fields): return .written(.numbers(fields.map { $0.read(from: value) }), version: .zero)
        case .range(let start, let end):
            return .written(.value(Self.bytes(of: value, from: start, to: end), wasApplied: false), version: .zero)
        case .bits(let question):
            return .written(.count(Int64(question.answer(for: read.value == nil ? nil : value))), version: .zero)
        }
    }

    private static func bytes(of value: UnsafeRawBufferPointer, from start: Int64, to end: Int64) -> [UInt8] {
        let count = Int64(value.count)
        if start < 0, end < 0, start > end { return [] }
        let first = max(0, start < 0 ? count + start : start)
        let last = min(count - 1, max(0, end < 0 ? count + end : end))
        guard first <= last, count > 0 else { return [] }
        return Array(UnsafeRawBufferPointer(rebasing: value[Int(first)...Int(last)]))
    }
}

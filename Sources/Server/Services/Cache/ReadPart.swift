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

    /// Returns a result that has the same answer.
    package func extract(from result: CacheResult) -> CacheResult {
        if case .reads(let reads) = result { return .count(UInt64(reads.count { $0.value != nil })) }
        guard case .read(var read) = result else { return result }
        let value = read.value ?? []
        switch self {
        case .length where read.collection == nil: return .count(UInt64(value.count))
        case .fields(let fields) where read.collection == nil:
            return .written(.numbers(fields.map { $0.read(from: value) }), version: .zero)
        case .range(let start, let end) where read.collection == nil:
            let bytes = Array(Self.bytes(of: value, from: start, to: end))
            return .written(.value(bytes, wasApplied: false), version: .zero)
        default:
            if read.value != nil { read.value = [] }
            return .read(read)
        }
    }

    package static func bytes(of value: [UInt8], from start: Int64, to end: Int64) -> ArraySlice<UInt8> {
        let count = Int64(value.count)
        if start < 0, end < 0, start > end { return [] }
        let first = max(0, start < 0 ? count + start : start)
        let last = min(count - 1, max(0, end < 0 ? count + end : end))
        guard first <= last, count > 0 else { return [] }
        return value[Int(first)...Int(last)]
    }
}

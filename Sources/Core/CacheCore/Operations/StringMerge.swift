// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A string that is made of others, as by BITOP and PFMERGE.
package struct StringMerge: Sendable, Equatable {
    package enum Kind: UInt8, ByteCodable, Sendable { case and, or, xor, not, hyperLogLogs }

    package let kind: Kind
    /// The keys that it reads, each once. A merge of HyperLogLogs has its target first.
    package let sources: [CacheKey]
    package let target: CacheKey
    private let cancelsOut: [Bool]

    package init(_ kind: Kind, of sources: [CacheKey], into target: CacheKey) {
        self.kind = kind
        self.target = target
        // A short command could name a long string very often. Only XOR minds repetitions, by their parity.
        var keys = KeyIndex(kind == .hyperLogLogs ? [target] : [])
        var counts = keys.keys.map { _ in 1 }
        for key in sources {
            if case let place = keys.insert(key), place < counts.count { counts[place] += 1 } else { counts.append(1) }
        }
        self.sources = keys.keys
        cancelsOut = counts.map { kind == .xor && $0.isMultiple(of: 2) }
    }

    /// Returns the write of the target and the answer, given what the sources have.
    package func outcome(of values: [[UInt8]?]) throws(CacheRefusal) -> (write: CacheOperation, answer: CacheAnswer) {
        guard kind != .hyperLogLogs else {
            var merged = try HyperLogLog(values[0])
            try merged.merge(values.dropFirst().compactMap { $0 }.map(HyperLogLog.init))
            return (.set(value: merged.bytes, expiry: .keep, condition: .always, wantsOld: false), .done)
        }
        let bits = combine(values.map { $0 ?? [] })
        let write: CacheOperation = .set(value: bits, expiry: .never, condition: .always, wantsOld: false)
        return (bits.isEmpty ? .remove(condition: .always, wantsOld: false) : write, .count(Int64(bits.count)))
    }

    /// A shorter string counts as filled up with zeros.
    private func combine(_ values: [[UInt8]]) -> [UInt8] {
        let length = values.map(\.count).max() ?? 0
        let common = kind == .and ? values.map(\.count).min() ?? 0 : length
        var bits = [UInt8](repeating: kind == .and || kind == .not ? .max : 0, count: common)
        bits.withUnsafeMutableBufferPointer { bits in
            for (value, cancelsOut) in zip(values, cancelsOut) where !cancelsOut {
                let places = 0..<min(value.count, common)
                switch kind {
                case .and: for place in places { bits[place] &= value[place] }
                case .or: for place in places { bits[place] |= value[place] }
                default: for place in places { bits[place] ^= value[place] }
                }
            }
        }
        return bits + repeatElement(0, count: length - common)
    }
}

extension StringMerge: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(kind, sources, target, cancelsOut) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        kind = try reader.read()
        sources = try reader.elements()
        target = try reader.read()
        cancelsOut = try reader.elements()
        try reader.require(!sources.isEmpty, "sources of a merge")
    }
}

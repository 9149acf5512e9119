// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension CollectionProgram: ByteCodable {
    /// About what it takes in a message, or nil for a search, whose surroundings only the front end knows.
    package var encodedBytes: Int? {
        switch self {
        case .each(let operations): operations.reduce(0) { $0 + $1.bytes }
        case .popFirst, .moveElement: 0
        case .moveMember(let member): member.count
        case .combine(let combination): combination.weights.count * MemoryLayout<Double>.size
        case .search: nil
        }
    }

    /// Whether it can run on so many keys.
    package func suits(keys count: Int) -> Bool {
        switch self {
        case .each(let operations): operations.count == count && count > 0
        case .popFirst: count > 0
        case .moveElement, .moveMember: count == 2
        case .combine(let combination):
            Self.suits(sources: count - (combination.goal == .store ? 1 : 0), weights: combination.weights.count)
        case .search: false
        }
    }

    private static func suits(sources: Int, weights: Int) -> Bool {
        sources > 0 && (weights == 0 || weights == sources)
    }

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .each(let operations): writer.put(Byte(1), operations)
        case .popFirst(let pop): writer.put(Byte(2), pop)
        case .moveElement(let fromHead, let toHead): writer.put(Byte(3), fromHead, toHead)
        case .moveMember(let member): writer.put(Byte(4), Blob(member))
        case .combine(let combination): writer.put(Byte(5), combination)
        case .search: invariantFailure("a search was to be sent to another node")
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .each(reader.elements())
        case 2: self = try .popFirst(reader.read())
        case 3: self = try .moveElement(fromHead: reader.read(), toHead: reader.read())
        case 4: self = try .moveMember(reader.blob())
        case 5: self = try .combine(reader.read())
        case let tag: throw .unknownTag(what: "program", value: UInt64(tag))
        }
    }
}

extension Combination: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        let limit: Int? = if case .count(let limit) = goal { limit } else { nil }
        writer.put(kind, type, limit, goal == .store)
        writer.put(weights.map(\.bitPattern), aggregate, range)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        let (kind, type): (Kind, CollectionType) = try (reader.read(), reader.read())
        let (limit, stores): (Int?, Bool) = try (reader.read(), reader.read())
        self.init(kind, type: type, goal: limit.map(Goal.count) ?? (stores ? .store : .members))
        weights = (try reader.elements() as [UInt64]).map(Double.init(bitPattern:))
        aggregate = try reader.read()
        range = try reader.read()
    }
}

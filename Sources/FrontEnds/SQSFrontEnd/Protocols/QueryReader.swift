// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePrimitives

/// The reader of the Query protocol, which gives a form the shape that the same request has in JSON.
struct QueryReader {
    private typealias Pair = (path: ArraySlice<Substring>, value: String)

    /// More than twice the parameters of the largest batch.
    static let maxPairs = 1_024
    private static let maxNameBytes = 256
    private static let maxDepth = 8

    /// The maps, each with the name of its entries' keys.
    static let keys = [
        "Attributes": "Name", "MessageAttributes": "Name", "MessageSystemAttributes": "Name", "Tags": "Key",
    ]
    private static let lists: Set = [
        "AttributeNames", "MessageAttributeNames", "MessageSystemAttributeNames", "TagKeys", "StringListValues",
        "BinaryListValues",
    ]

    private var pairs: [Pair] = []

    mutating func add(_ form: [UInt8]) throws {
        for pair in form.split(separator: UInt8(ascii: "&"), maxSplits: Self.maxPairs) {
            guard pairs.count < Self.maxPairs else {
                throw SQSError(.malformed, "A request may have \(Self.maxPairs) parameters.")
            }
            let written = pair.prefix { $0 != UInt8(ascii: "=") }
            let name = try Self.decode(written)
            // This also keeps a signed JSON body from being sent again as a form.
            guard name.utf8.count <= Self.maxNameBytes, name.utf8.allSatisfy({ $0.isInName || $0 == UInt8(ascii: ".") })
            else {
                throw SQSError(.malformed, "\(name.quoted) is not the name of a parameter.")
            }
            let path = name[...].parts(limit: Self.maxDepth) { $0 == UInt8(ascii: ".") }
            pairs.append((path[...], try Self.decode(pair.dropFirst(written.count + 1))))
        }
    }

    func fields() throws -> Fields { try Self.fields(pairs) }

    private static func decode(_ text: ArraySlice<UInt8>) throws -> String {
        guard let decoded = PercentEncoding.decode(form: text) else {
            throw SQSError(.malformed, "The form is not percent-encoded UTF-8.")
        }
        return decoded
    }

    private static func fields(_ pairs: [Pair]) throws -> Fields {
        var groups: [String: [Pair]] = [:]
        for (path, value) in pairs {
            if let name = path.first {
                groups[member(for: String(name)), default: []].append((path.dropFirst(), value))
            }
        }
        return try groups.sorted { $0.key < $1.key }.map { name, pairs in
            if let key = keys[name] {
                let entries: Fields = try items(pairs, of: name).map {
                    guard let text = $0[key]?.string else { throw SQSError.missing("\(name.dropLast()).N.\(key)") }
                    return JSONValue.Member(text, $0["Value"] ?? .string(""))
                }
                return JSONValue.Member(name, .object(entries))
            }
            let isList = name == "Entries" || lists.contains(name)
            return try JSONValue.Member(name, isList ? .array(items(pairs, of: name)) : value(pairs, of: name))
        }
    }

    private static func member(for name: String) -> String {
        if name.hasSuffix("BatchRequestEntry") { return "Entries" }
        let plural = name + "s"
        return keys[plural] != nil || lists.contains(plural) ? plural : name
    }

    /// Older clients give a single item no number, and SDKs write an empty list as its bare name.
    private static func items(_ pairs: [Pair], of name: String) throws -> [JSONValue] {
        var groups: [UInt: [Pair]] = [:]
        for (path, value) in pairs where !path.isEmpty || !value.isEmpty {
            let number = path.first.flatMap { UInt($0) }
            groups[number ?? 0, default: []].append((path.dropFirst(number == nil ? 0 : 1), value))
        }
        return try groups.sorted { $0.key < $1.key }.map { try value($0.value, of: name) }
    }

    private static func value(_ pairs: [Pair], of name: String) throws -> JSONValue {
        guard let leaf = pairs.first(where: \.path.isEmpty) else { return .object(try fields(pairs)) }
        guard pairs.allSatisfy({ $0.path.isEmpty && Name($0.value) == Name(leaf.value) }) else {
            throw SQSError(.malformed, "The parameter \(name.quoted) is given twice.")
        }
        return .string(leaf.value)
    }
}

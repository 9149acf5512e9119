// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCatalogue
import SynclineFormats
import SynclinePorts
import SynclinePrimitives
import SynclineServices

/// A route is the HTTP form of an operation: it knows where each field stands, reads requests and shows results.
final class HTTPRoute: Sendable {
    let operation: APIOperation
    let method: HTTPMethod
    let path: String
    /// The method with the path.
    let name: String
    let family: CommandFamily
    let group: RouteGroup
    let service: ServiceSet
    let parameters: [FieldInfo]
    let query: [FieldInfo]
    let body: [FieldInfo]
    /// The fields that stand in the query when the body is raw.
    let raw: [FieldInfo]
    /// Whether the route is that of a cached value, the only thing that has an entity tag.
    let takesTags: Bool
    /// A segment is nil where a parameter stands.
    private let segments: [[UInt8]?]

    init?(_ operation: APIOperation, _ family: CommandFamily) {
        guard let (method, path) = operation.route else { return nil }
        (self.operation, self.method, self.path, self.family) = (operation, method, path, family)
        name = "\(method.rawValue) \(path)"
        group = RouteGroup(family, path: path)
        service = operation.isEverywhere ? [] : ServiceSet(family: family)
        takesTags = path == "/v1/cache/{key}"
        let parts = path.split(separator: "/")
        segments = parts.map { $0.hasPrefix("{") ? nil : Array($0.utf8) }
        parameters = parts.compactMap { part in operation.fields.first { part == "{\($0.json)}" } }
        let others = operation.fields.filter { !parts.contains("{\($0.json)}") }
        let hasBody = method != .get && method != .delete
        query = hasBody ? [] : others
        body = hasBody && operation.bodySize != .value ? others : []
        // Where the body may be JSON, the fields that RESP lacks are other ways to write it.
        let isValue = operation.bodySize == .value
        raw = operation.rawBody.map { body in others.filter { $0.id != body.id && ($0.isInRESP || isValue) } } ?? []
    }

    var size: BodySize { operation.bodySize }

    /// The node answers such a route itself.
    var isLocal: Bool { operation.request == nil }

    /// The body of such a route is a value as it is, whatever its `Content-Type`.
    var takesValue: Bool { size == .value }

    /// Returns the parameters when the path is this route's.
    func match(_ parts: [[UInt8]]) -> [[UInt8]]? {
        guard parts.count == segments.count else { return nil }
        for (segment, part) in zip(segments, parts) { if let segment, segment != part { return nil } }
        return zip(segments, parts).compactMap { $0 == nil ? $1 : nil }
    }

    func read(_ values: [[UInt8]], _ sent: HTTPBody, _ text: Substring, into given: inout Arguments) throws(BadRequest)
    {
        var text = text
        for index in values.indices {
            let isElsewhere = values[index].count == 1 && values[index][0] == UInt8(ascii: "_")
            let value = try isElsewhere ? take(parameters[index].json, from: &text) : nil
            given.add(.bytes(ByteBuffer(bytes: value ?? values[index])), for: parameters[index].id)
        }
        switch sent {
        case .json(let value):
            guard let members = value.members else { throw .wrongType("body", expected: "an object") }
            try given.add(members, body)
            try given.add(Self.members(ofQuery: text, query), query)
        case .raw(let bytes):
            if let id = operation.rawBody?.id { given.add(.bytes(bytes), for: id) }
            try given.add(Self.members(ofQuery: text, raw), raw)
        }
    }

    /// Takes a field of the path out of the query, where no proxy and no browser changes it.
    private func take(_ name: String, from text: inout Substring) throws(BadRequest) -> [UInt8]? {
        var pairs = text.split(separator: "&", maxSplits: 32)
        guard let place = pairs.firstIndex(where: { $0.utf8.starts(with: "\(name)=".utf8) }) else { return nil }
        let written = pairs.remove(at: place).utf8.dropFirst(name.utf8.count + 1)
        guard let bytes = PercentEncoding.bytes(written, plusIsBlank: true), !bytes.isEmpty,
            parameters.contains(where: { $0.json == "key" }) || String(validating: bytes, as: UTF8.self) != nil
        else { throw .wrongType(name, expected: "a percent-encoded name of at least one byte") }
        text = pairs.joined(separator: "&")[...]
        return bytes
    }

    private static func members(ofQuery text: Substring, _ fields: [FieldInfo]) throws(BadRequest) -> [JSONValue.Member]
    {
        var members: [JSONValue.Member] = []
        var lists: [String: [JSONValue]] = [:]
        for pair in text.split(separator: "&", maxSplits: 128) {
            let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard let name = PercentEncoding.decode(parts[0], plusIsBlank: true),
                let value = PercentEncoding.decode(parts.count > 1 ? parts[1] : "", plusIsBlank: true)
            else { throw .wrongType(String(parts[0].prefix(64)), expected: "percent-encoded UTF-8") }
            let field = fields.first { $0.json == name }
            if field?.form == .repeated {
                lists[name, default: []].append(.string(value))
                continue
            }
            guard !members.contains(where: { $0.name == name }) else {
                throw .wrongType(String(name.prefix(64)), expected: "given once")
            }
            // What is not JSON stays a text, so that the complaint about its type names the field.
            let isText = field?.schema.isText ?? true
            members.append(.init(name, (isText ? nil : try? JSONParser.parse(value)) ?? .string(value)))
        }
        return members + lists.map { JSONValue.Member($0.key, .array($0.value)) }
    }

    func request(_ given: Arguments) throws(Problem) -> ServiceRequest {
        guard let request = operation.request else { invariantFailure("'\(path)' asks nothing of the cluster") }
        do { return try request(given) } catch { throw error.problem }
    }

    func answer(_ result: ServiceResult, _ given: Arguments) throws(Problem) -> HTTPAnswer {
        if let problem = result.problem { throw problem }
        do {
            guard let answer = try operation.present(result, given) else { throw try operation.absence(given) }
            return answer
        } catch {
            throw error.problem
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCatalogue
import SynclineFormats
import SynclineServices

/// The maker of the OpenAPI 3.1 document of the catalogue, which is served at `/openapi.json`.
enum OpenAPIDocument {
    static let text: String = object([
        "openapi": "3.1.0".json,
        "info": object([
            "title": "Syncline".json, "version": "1".json, "description": description.json,
            "license": object(["name": "Apache-2.0".json, "identifier": "Apache-2.0".json]),
        ]),
        // The routes stand beside this document, wherever a proxy has put it.
        "servers": .array([object(["url": ".".json])]),
        "tags": .array(Catalogue.sections.map { object(["name": $0.name.json]) }),
        "paths": .object(paths),
        // The empty requirement stands for a node that asks for no token.
        "security": .array([object(["token": .array([])]), object([:])]),
        "components": object([
            "securitySchemes": object(["token": object(["type": "http".json, "scheme": "bearer".json])]),
            "schemas": .object(definitions.map { .init($0.name, json($0.schema)) }),
        ]),
    ]).text

    private static let description = """
        Syncline serves locks, semaphores, leader elections, queues and a coherent cache. Any node answers any \
        request. Times are in milliseconds. Every error is a problem document (RFC 9457) with a stable code and an \
        outcome: not_done, partly_done or unknown. Where tokens are required, a request without a valid one gets 401, \
        and one without the grant that it needs gets 403. A caller that is over its rate gets 429 with Retry-After. \
        A parameter of a path may stand in the query instead, with _ in its place: /v1/cache/_?key=a%2Fb.
        """

    /// Returns each named schema once, in the order of their first use.
    static var definitions: [(name: String, schema: Schema)] {
        let used = HTTPRouteTable.routes.flatMap { [$0.operation.fields.schema, $0.operation.httpSchema] }
        var names = Set<String>()
        return (used + [Problem.schema]).flatMap { $0?.definitions ?? [] }.filter { names.insert($0.name).inserted }
    }

    private static var paths: [JSONValue.Member] {
        let routes = HTTPRouteTable.routes
        var seen = Set<String>()
        return routes.map(\.path).filter { seen.insert($0).inserted }.map { path in
            .init(
                path,
                .object(routes.filter { $0.path == path }.map { .init($0.method.rawValue.lowercased(), json($0)) })
            )
        }
    }

    private static func json(_ route: HTTPRoute) -> JSONValue {
        let operation = route.operation
        let headers = operation.requestHeaders.map { Schema.Property(name: $0, schema: .text(), help: $1) }
        var parameters = route.parameters.properties.map { parameter($0, in: "path") }
        parameters += (route.query + route.raw).properties.map { parameter($0, in: "query") }
        parameters += headers.map { parameter($0, in: "header") }
        let content = object([
            "application/json": route.body.isEmpty ? nil : object(["schema": json(route.body.schema)]),
            "application/octet-stream": operation.rawBody == nil ? nil : object([:]),
        ])
        let needsBody = route.takesValue || route.body.contains(where: \.isRequired)
        return object([
            "operationId": operation.id.json,
            "tags": Catalogue.sections.filter { $0.operations.contains { $0.id == operation.id } }.map(\.name).json,
            "summary": operation.summary.json,
            "description": (operation.notes + operation.accessNotes).joined(separator: " ").json,
            "security": operation.isOpen ? .array([]) : nil,
            "parameters": parameters.isEmpty ? nil : .array(parameters),
            "requestBody": content == object([:]) ? nil : object(["required": needsBody.json, "content": content]),
            "responses": responses(operation),
        ])
    }

    private static func parameter(_ field: Schema.Property, in place: String) -> JSONValue {
        let schema = json(field.schema, ["default": field.defaultValue])
        // An object stands in a query as JSON text.
        let isObject = !field.schema.definitions.isEmpty
        return object([
            "name": field.name.json, "in": place.json, "required": field.isRequired.json,
            "description": field.help.json, "schema": isObject ? nil : schema,
            "content": isObject ? object(["application/json": object(["schema": schema])]) : nil,
        ])
    }

    private static func responses(_ operation: APIOperation) -> JSONValue {
        let answer = object([operation.contentType: object(["schema": operation.httpSchema.map { json($0) }])])
        let problem = object(["application/problem+json": object(["schema": json(Problem.schema)])])
        let headers = operation.answerHeaders.map {
            JSONValue.Member($0, object(["description": $1.json, "schema": json(.text())]))
        }
        let known = ([(operation.status, "The request succeeded.")] + operation.otherStatuses).map { status, meaning in
            let response = object([
                "description": meaning.json, "headers": status >= 400 || headers.isEmpty ? nil : .object(headers),
                "content": status >= 400 ? problem : status >= 300 ? nil : answer,
            ])
            return JSONValue.Member(String(status), response)
        }
        return .object(
            known + [.init("default", object(["description": "The request failed.".json, "content": problem]))]
        )
    }

    private static func json(_ schema: Schema, _ more: KeyValuePairs<String, JSONValue?> = [:]) -> JSONValue {
        .object(members(keywords(schema)) + members(more))
    }

    private static func keywords(_ schema: Schema) -> KeyValuePairs<String, JSONValue?> {
        switch schema {
        // Without a format, generated clients keep fencing tokens and times in 32 bits.
        case .integer(let range):
            return ["type": "integer".json, "format": "int64".json, "minimum": range.low, "maximum": range.high]
        // JSON Schema counts characters, of which a text never has more than bytes.
        case .text(let bytes): return ["type": "string".json, "minLength": bytes.least, "maxLength": bytes.high]
        case .number: return ["type": "number".json]
        case .boolean: return ["type": "boolean".json]
        case .words(let words): return ["type": "string".json, "enum": words.json]
        case .nullable(let inner): return ["oneOf": .array([json(inner), object(["type": "null".json])])]
        case .array(let element, let count):
            return ["type": "array".json, "items": json(element), "minItems": count.least, "maxItems": count.high]
        case .map(let value): return ["type": "object".json, "additionalProperties": json(value)]
        case .oneOf(let options): return ["oneOf": .array(options.map { json($0) })]
        case .named(let name, _): return ["$ref": "#/components/schemas/\(name)".json]
        case .object(let properties, let isClosed):
            let described = properties.map { property in
                let help = property.help.isEmpty ? nil : property.help.json
                // Only requests are closed, and in those a member that is null counts as absent.
                let schema = isClosed && !property.isRequired ? .nullable(property.schema) : property.schema
                return (property.name, json(schema, ["description": help, "default": property.defaultValue]))
            }
            return [
                "type": "object".json, "required": properties.filter(\.isRequired).map(\.name).json,
                "properties": .object(described.map { .init($0, $1) }),
                "additionalProperties": isClosed ? false.json : nil,
            ]
        }
    }

    private static func members(_ pairs: KeyValuePairs<String, JSONValue?>) -> [JSONValue.Member] {
        pairs.compactMap { name, value in value.map { JSONValue.Member(name, $0) } }
    }

    /// Members without a value are left out.
    private static func object(_ pairs: KeyValuePairs<String, JSONValue?>) -> JSONValue { .object(members(pairs)) }
}

// Documents leave out the bounds that only say what the type says.
extension ClosedRange where Bound: FixedWidthInteger & ReplyFormatted {
    var low: JSONValue? { lowerBound == .min ? nil : lowerBound.json }
    var least: JSONValue? { lowerBound == 0 ? nil : lowerBound.json }
    var high: JSONValue? { upperBound == .max ? nil : upperBound.json }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineRedisCommands

@testable import SynclineCatalogue
@testable import SynclineFormats
@testable import SynclineHTTPFrontEnd
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

/// This makes docs/COMMANDS.md from the catalogue and the command table.
enum CommandsPage {
    private static let introduction = """
        # Commands and routes

        <!-- This page is generated from Sources/FrontEnds/Catalogue and RedisCommands. Change the text there. -->

        By default any node answers any request, by the Redis protocol (RESP2 or RESP3, port 7700) or HTTP (port 7701).
        [LOCKS.md](LOCKS.md), [QUEUES.md](QUEUES.md) and [CACHE.md](CACHE.md) explain what the operations promise.
        A running node gives the same reference as `COMMAND DOCS` and at `/openapi.json`.

        * In RESP, options may come in any order and letter case. A boolean is 1 or 0, and an object is a map.
        * In HTTP, a field in braces stands percent-encoded in the path. The others stand in the query of a GET or
          DELETE or beside a raw body, and otherwise in a JSON body. An unknown field is an error, and `null` counts as
          absent.
        * Proxies and browsers may rewrite `%2F` and dots in a path. So a field in braces may also stand in the query,
          with `_` in its place: `GET /v1/cache/_?key=users%2F7`.
        * A GET may ask for one `Range` of bytes. Only cached values have tags for `If-Match`. Other conditions, and a
          body with `Content-Encoding` or `Content-Range`, are refused.
        * With the header `Syncline-Node: NAME`, every other node answers 421 `other_node` and does nothing.
        * Times are in milliseconds. A word such as `drop_oldest` may also be written `DROPOLDEST`.
        * Where tokens are on, each operation needs the grant that it names. An option that names a further lock or
          queue needs more; [SECURITY.md](SECURITY.md#permissions) has those rules and the ones for Redis' commands.
        """

    private static let redisCommands = """
        These behave as in Redis. [REDIS.md](REDIS.md) lists the differences, the limits and what is missing.
        """

    private static let errors = """
        Programs branch on the first word of a RESP error, or on the `code` of an HTTP [problem](#problem-object).
        After `UNKNOWN` the request may or may not have been carried out. After `PARTLYDONE`, and after `STALE` with
        several receipts, the text says which part was. Some of these occur only in HTTP, and Redis' own commands also
        have Redis' own errors.
        """

    static var text: String {
        var parts = Catalogue.sections.map { section in
            (section.name.prefix(1).uppercased() + section.name.dropFirst(), section.operations.flatMap(describe))
        }
        parts.append(("Watches and nodes", [commands(CommandTable.uncatalogued)]))
        parts.append(("Redis commands", [redisCommands] + Command.groups.flatMap { ["### \($0)", commands($1)] }))
        parts.append(("Objects", OpenAPIDocument.definitions.flatMap(describe)))
        let kinds = Problem.Kind.allCases.map { Problem($0, "") }.map {
            [code($0.firstWord), code($0.code), String($0.status), $0.kind.names.title]
        }
        parts.append(("Errors", [errors, table(["RESP", "code", "HTTP status", "title"], kinds)]))
        let contents = parts.map { link($0.0) }.joined(separator: " · ")
        return ([introduction, contents] + parts.flatMap { ["## \($0)"] + $1 }).joined(separator: "\n\n") + "\n"
    }

    private static func describe(_ operation: APIOperation) -> [String] {
        let route = operation.route.map { "\($0.method.rawValue) \($0.path)" }
        let usage = operation.commandName.map { name in
            [name, RESPOperation(operation).syntax].filter { !$0.isEmpty }
                .joined(separator: " ")
        }
        let fields = zip(operation.fields, operation.fields.properties).map { field, property in
            let word = usage != nil && field.isInRESP ? (field.parts?[0] ?? field).word : nil
            let standard =
                field.isRequired
                ? (property.isRequired ? "required" : "required, or the next") : value(field.defaultValue)
            return [code(word), code(route == nil ? nil : field.json), type(field.schema), standard, field.help]
        }
        var answers = operation.requestHeaders.map { "Request header `\($0)`: \($1)" }
        if usage != nil {
            let null = operation.nullWhen.map { ", or null when \($0)" } ?? ""
            answers.append("RESP answer: \(operation.respSchema.map(type) ?? "`OK`")\(null).")
        }
        if route != nil {
            answers.append(
                "HTTP \(operation.status): \(operation.httpSchema.map(type) ?? code(operation.contentType))."
            )
            answers += operation.answerHeaders.map { "Answer header `\($0)`: \($1)" }
            answers += operation.otherStatuses.map { "HTTP \($0): \($1)" }
        }
        return [
            "### \(operation.command?.name ?? route ?? "")",
            ([operation.summary] + operation.notes + operation.accessNotes).joined(separator: "\n"),
            usage == nil ? "" : ["```text", usage, route, "```"].compactMap { $0 }.joined(separator: "\n"),
            table(["RESP", "HTTP", "type", "default", "meaning"], fields),
            answers.map { "* \($0)" }.joined(separator: "\n"),
        ].filter { !$0.isEmpty }
    }

    private static func describe(_ definition: (name: String, schema: Schema)) -> [String] {
        let heading = "### \(definition.name) object"
        guard case .object(let properties, _) = definition.schema else {
            return [heading, "Its type is \(type(definition.schema))."]
        }
        let operations = Catalogue.sections.flatMap(\.operations).filter { $0.command != nil }
        let inRESP = operations.flatMap { $0.fields.filter(\.isInRESP).map(\.schema) + [$0.respSchema ?? .boolean] }
        let isInRESP = inRESP.flatMap(\.definitions).contains { $0.name == definition.name }
        let rows = properties.map { property in
            let other = !isInRESP || property.respName == property.name ? "" : property.respName.map(code) ?? "absent"
            let kind = type(property.schema) + (property.isRequired ? "" : ", optional")
            return [code(property.name), other, kind, property.help]
        }
        return [heading, table(["name", "in RESP", "type", "note"], rows)]
    }

    private static func type(_ schema: Schema) -> String {
        func bounds(_ low: JSONValue?, _ high: JSONValue?, _ unit: String = "") -> String {
            guard let high else { return low.map { " from \($0.text)\(unit)" } ?? "" }
            return " (\(low.map { $0.text + " to" } ?? "up to") \(high.text)\(unit))"
        }
        switch schema {
        case .integer(let range): return "integer" + bounds(range.low, range.high)
        case .text(let bytes): return "string" + bounds(bytes.least, bytes.high, " bytes")
        case .number: return "number"
        case .boolean: return "boolean"
        case .words(let words): return words.map(code).joined(separator: " / ")
        case .nullable(let inner): return type(inner) + " or null"
        case .array(let element, let count): return "array\(bounds(count.least, count.high)) of \(type(element))"
        case .object(let all, _):
            return "{" + all.map { "`\($0.name)`: \(type($0.schema))" }.joined(separator: ", ") + "}"
        case .map(let value): return "map of \(type(value))"
        case .oneOf(let options): return options.map(type).joined(separator: " or ")
        case .named(let name, _): return "[\(name)](#\(name.lowercased())-object)"
        }
    }

    private static func commands(_ rows: [Command]) -> String {
        table(["command", "what it does"], rows.map { [code($0.usage), $0.type == nil ? $0.summary : ""] })
    }

    /// Columns in which nothing stands are left out.
    private static func table(_ head: [String], _ rows: [[String]]) -> String {
        guard !rows.isEmpty else { return "" }
        let columns = head.indices.filter { column in rows.contains { !$0[column].isEmpty } }
        return ([head, head.map { _ in "---" }] + rows).map { row in
            "| " + columns.map { row[$0].replacing("|", with: "\\|") }.joined(separator: " | ") + " |"
        }.joined(separator: "\n")
    }

    private static func value(_ json: JSONValue?) -> String {
        json?.string == "" ? "empty" : code(json?.string ?? json?.text)
    }

    private static func code(_ text: String?) -> String { text.map { "`\($0)`" } ?? "" }

    private static func link(_ heading: String) -> String {
        "[\(heading)](#\(heading.lowercased().replacing(" ", with: "-")))"
    }
}

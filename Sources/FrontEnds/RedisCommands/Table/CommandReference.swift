// SPDX-License-Identifier: Apache-2.0
import NIOCore
package import SynclineRESP
import SynclineServices

extension RESPWriter {
    /// Answers `COMMAND` and its subcommands from the command table.
    package mutating func describe(_ table: CommandTable, askedBy command: RESPCommand) throws(RedisError) {
        switch (command.count > 1 ? command.text(1).uppercased() : "INFO", command.count) {
        case ("COUNT", _): integer(table.commands.count)
        case ("LIST", 2):
            array(table.commands.count)
            for description in table.commands { bulk(description.name.lowercased()) }
        case ("LIST", _): throw .unsupported("COMMAND LIST takes no filter here")
        case ("INFO", ...2):
            array(table.commands.count)
            for description in table.commands { writeInfo(description) }
        case ("INFO", _):
            array(command.count - 2)
            for index in 2..<command.count {
                if let id = table.find(command.text(index)) { writeInfo(table[id]) } else { null() }
            }
        case ("DOCS", _):
            // The answer is a map, and a name that is repeated must not make it grow without bound.
            var seen: Set<UInt16> = []
            let named = (2..<command.count).compactMap { table.find(command.text($0)) }
            let wanted =
                command.count == 2 ? table.commands : named.filter { seen.insert($0.number).inserted }.map { table[$0] }
            map(wanted.count)
            for description in wanted { writeDocs(description) }
        case ("GETKEYS", _): try keys(of: command, by: table)
        default: throw .syntax
        }
    }

    /// Answers `COMMAND GETKEYS command argument …`.
    private mutating func keys(of command: RESPCommand, by table: CommandTable) throws(RedisError) {
        guard let id = table.find(command.text(2)) else { throw RedisError("Invalid command specified") }
        guard id.accepts(count: command.count - 2) else {
            throw RedisError("Invalid number of arguments specified for command")
        }
        let places = table[id].keys.places(among: command.count - 2) { command.text(2 + $0) } ?? []
        guard !places.isEmpty || id.has(.runsScript) else {
            throw RedisError(
                table[id].keys.areMovable
                    ? "Invalid arguments specified for command" : "The command has no key arguments"
            )
        }
        array(places.count)
        command.withArguments { for place in places { bulk($0[2 + place]) } }
    }

    /// Redis 7's ten elements. Only commands of the cache name keys in Redis' sense.
    private mutating func writeInfo(_ description: Command) {
        array(10)
        bulk(description.name.lowercased())
        integer(description.arity)
        set(description.flagWords.count)
        for flag in description.flagWords { simple(flag) }
        for place in description.keys.fixed { integer(place) }
        set(1)
        simple("@\(description.family)")
        array(0)
        array(0)
        array(0)
    }

    private mutating func field(_ name: String, is text: String) {
        bulk(name)
        bulk(text)
    }

    private mutating func writeDocs(_ description: Command) {
        let arguments = CommandSyntax.arguments(of: description.syntax)
        bulk(description.name.lowercased())
        map(arguments.isEmpty ? 3 : 4)
        field("summary", is: description.summary)
        field("since", is: "0.1.0")
        field("group", is: "\(description.family)")
        guard !arguments.isEmpty else { return }
        bulk("arguments")
        array(arguments.count)
        for argument in arguments {
            let flags = (argument.isOptional ? ["optional"] : []) + (argument.isMultiple ? ["multiple"] : [])
            map(3 + (argument.token == nil ? 0 : 1) + (flags.isEmpty ? 0 : 1))
            field("name", is: argument.name)
            field("type", is: "string")
            field("display_text", is: argument.name)
            if let token = argument.token { field("token", is: token) }
            guard !flags.isEmpty else { continue }
            bulk("flags")
            array(flags.count)
            for flag in flags { simple(flag) }
        }
    }
}

/// Reads the syntax column of the command table, so that hints and usage texts have one source.
struct CommandSyntax {
    struct Argument: Equatable {
        var name: String
        /// The option's word in front of the value.
        var token: String?
        var isOptional: Bool
        var isMultiple: Bool
    }

    /// Reads `name SESSION id [WAIT ms|FOREVER]` as a list of arguments; brackets make one optional, and `…` makes it
    /// repeatable.
    static func arguments(of syntax: String) -> [Argument] {
        var result: [Argument] = []
        var group: [Substring] = []
        var isOptional = false
        for word in syntax.split(separator: " ") {
            var text = word
            if text.hasPrefix("[") {
                append(group, isOptional: false, to: &result)
                group = []
                isOptional = true
                text = text.drop { $0 == "[" }
            }
            let isClosing = text.hasSuffix("]")
            while text.hasSuffix("]") { text = text.dropLast() }
            group.append(text)
            if isClosing {
                append(group, isOptional: isOptional, to: &result)
                group = []
                isOptional = false
            }
        }
        append(group, isOptional: false, to: &result)
        return result
    }

    private static func append(_ words: [Substring], isOptional: Bool, to result: inout [Argument]) {
        var index = 0
        let isMultiple = words.contains("…")
        let plain = words.filter { $0 != "…" }
        // `[name mode …]` only says that what precedes it may be repeated.
        if isMultiple, isOptional, let last = result.indices.last, plain.last.map(String.init) == result[last].name {
            result[last].isMultiple = true
            return
        }
        while index < plain.count {
            let word = plain[index]
            let isToken = word.allSatisfy { $0.isUppercase } && index + 1 < plain.count
            let name = String(isToken ? plain[index + 1] : word)
            result.append(
                Argument(
                    name: name,
                    token: isToken ? String(word) : nil,
                    isOptional: isOptional,
                    isMultiple: isMultiple
                )
            )
            index += isToken ? 2 : 1
        }
    }
}

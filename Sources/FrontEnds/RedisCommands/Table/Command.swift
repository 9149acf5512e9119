// SPDX-License-Identifier: Apache-2.0
package import SynclineCollectionCore
package import SynclineServices

/// A row of the command table, which has all that dispatch, `COMMAND`, the reference and the simulator know of it.
package final class Command: Sendable {
    /// It throws only a `RedisError`, but a closure would have to spell that out.
    package typealias Parser = @Sendable (inout Words) throws -> ParsedCommand

    /// Redis' commands, under the headings of the reference.
    package static let groups: KeyValuePairs<String, [Command]> = [
        "Connections": connections, "Strings": strings + bits + hyperLogLogs, "Keys": anyKeys + expiries,
        "Databases": databases, "Hashes": hashes, "Lists": lists, "Sets": sets, "Sorted sets": sortedSets,
        "Places": places, "Streams": streams + consumerGroups, "Channels": channels,
        "Transactions and scripts": transactions,
    ]

    /// The name in upper case and the arguments, of which the optional ones stand in brackets.
    package let usage: String
    package let name: String
    /// By Redis' convention, the exact number of words, or minus the least number.
    package let arity: Int
    package let flags: CommandFlags
    package let keys: CommandKeys
    package let family: CommandFamily
    /// The type of collection that it is for, if any.
    package let type: CollectionType?
    package let summary: String
    /// The subcommands, with the numbers of arguments that each takes.
    let subcommands: KeyValuePairs<String, ClosedRange<Int>>
    let missingSubcommands: [Substring]
    /// The parser, or nil for a command that the connection answers or passes to the catalogue.
    let parser: Parser?

    /// - Parameter keys: By default a command with a parser has one key, right behind its name.
    /// - Parameter lacks: The subcommands that only Redis has, separated by blanks.
    package init(
        _ usage: String,
        on type: CollectionType? = nil,
        flags: CommandFlags,
        keys: CommandKeys? = nil,
        arity: Int? = nil,
        family: CommandFamily? = nil,
        has subcommands: KeyValuePairs<String, ClosedRange<Int>> = [:],
        lacks: String = "",
        does summary: String,
        parser: Parser? = nil
    ) {
        self.usage = usage
        self.type = type
        self.summary = summary
        self.parser = parser
        self.subcommands = subcommands
        self.arity = arity ?? Self.arity(of: usage)
        self.keys = keys ?? (parser == nil ? .keyless : .first)
        self.family = family ?? (parser == nil ? .connection : .cache)
        name = String(usage.prefix { $0 != " " })
        missingSubcommands = lacks.split(separator: " ")
        var flags = flags
        if self.family == .cache { flags.insert(.cache) }
        if parser != nil { flags.formUnion([.data, .needsLease]) }
        if type != nil { flags.formUnion([.collection, .ofLibraries]) }
        if !subcommands.isEmpty { flags.insert(.hasSubcommands) }
        if flags.isDisjoint(with: [.noScript, .noMulti]), parser != nil || ScriptRunner.Local(rawValue: name) != nil {
            flags.insert(.suitsScripts)
        }
        self.flags = flags
    }

    package static func arity(of usage: String) -> Int {
        var depth = 0
        let required = usage.split(separator: " ").count { word in
            depth += word.count { $0 == "[" }
            defer { depth -= word.count { $0 == "]" } }
            return depth == 0
        }
        return usage.contains("[") ? -required : required
    }

    package var syntax: String { String(usage.dropFirst(name.count + 1)) }

    /// The flags as `COMMAND INFO` shows them.
    package var flagWords: [String] {
        flags.union(flags.contains(.suitsScripts) ? [] : .noScript).words + (keys.areMovable ? ["movablekeys"] : [])
    }

    package var arityError: String {
        RedisError.arity(name).line + (flags.contains(.own) && family != .cache ? "; usage: \(usage)" : "")
    }
}

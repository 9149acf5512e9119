// SPDX-License-Identifier: Apache-2.0
package import SynclineCollectionCore

/// One of Redis' commands for collections: its documentation, its grammar and the form of its reply.
package struct CollectionCommand: Sendable {
    /// It throws only mistakes, but a closure would have to spell that out.
    typealias Parser = @Sendable (inout Words) throws -> CollectionCall

    package static let all: [CollectionCommand] = hashes + sets + sortedSets + lists + streams

    /// The name in upper case and the arguments, as documentation writes them.
    package let usage: String
    package let name: String
    /// By Redis' convention, the exact number of words, or minus the least number.
    package let arity: Int
    package let summary: String
    private let type: CollectionType
    private let parser: Parser

    init(_ type: CollectionType, _ usage: String, does summary: String, parser: @escaping Parser) {
        self.type = type
        self.usage = usage
        self.summary = summary
        self.parser = parser
        name = String(usage.prefix { $0 != " " })
        arity = Self.arity(of: usage)
    }

    /// Returns the arity that a usage implies, in which optional words stand in brackets.
    package static func arity(of usage: String) -> Int {
        var depth = 0
        let required = usage.split(separator: " ").count { word in
            depth += word.count { $0 == "[" }
            defer { depth -= word.count { $0 == "]" } }
            return depth == 0
        }
        return usage.contains("[") ? -required : required
    }

    /// - Parameters:
    ///   - arguments: The words behind the name.
    ///   - seed: A random number, from which every replica will draw the same members.
    ///   - now: The wall time in milliseconds.
    package func parse(_ arguments: [[UInt8]], seed: UInt64, now: UInt64) throws(CommandMistake) -> CollectionCall {
        var words = Words(command: name, type: type, rest: arguments[...], seed: seed, now: now)
        guard arity >= 0 ? arguments.count + 1 == arity : arguments.count + 1 >= -arity else { throw words.wrongNumber }
        let call: CollectionCall
        do { call = try parser(&words) } catch { throw error as? CommandMistake ?? .syntax }
        guard words.isEmpty else { throw .syntax }
        return call
    }
}

/// A parsed command.
package struct CollectionCall: Sendable, Equatable {
    package let keys: [[UInt8]]
    package let program: CollectionProgram
    package let shape: ReplyShape
    /// The milliseconds for which a blocking command may wait, with zero for no limit.
    package internal(set) var timeout: UInt64?
    /// The most entries that XREAD returns of each stream, or a negative number for all.
    package internal(set) var limit = -1
}

/// Bad input, in Redis' own words, because its clients look for them.
package struct CommandMistake: Error, Equatable {
    package let line: String

    init(_ text: String, code: String = "ERR") { line = "\(code) \(text)" }

    static let syntax = CommandMistake("syntax error")
    static let notInteger = CommandMistake("value is not an integer or out of range")
    static let notFloat = CommandMistake("value is not a valid float")
    static let notPositive = CommandMistake("value is out of range, must be positive")
}

extension CommandMistake {
    package init(_ refusal: CollectionRefusal) {
        let limits = CollectionLimits()
        let text =
            switch refusal {
            case .wrongType: "Operation against a key holding the wrong kind of value"
            case .notInteger: "hash value is not an integer"
            case .notFloat: "hash value is not a float"
            case .overflow: "increment or decrement would overflow"
            case .notFinite: "increment would produce NaN or Infinity"
            case .scoreNotNumber: "resulting score is not a number (NaN)"
            case .noKey: "no such key"
            case .noIndex: "index out of range"
            case .idTooLow: "The ID specified in XADD is equal or smaller than the target stream top item"
            case .idsExhausted: "The stream has exhausted the last possible ID, unable to add more items"
            case .memberTooLong: "a member may have \(limits.memberBytes >> 20) MiB, so split it; nothing was done"
            case .collectionTooLarge:
                "a collection may have \(limits.collectionBytes >> 20) MiB, so use several keys; nothing was done"
            case .readTooLong: "a read may return \(limits.readBytes >> 20) MiB, so ask for fewer members"
            case .writeTooLong:
                "a write may return or store \(limits.writeBytes >> 20) MiB, so do it in parts; nothing was done"
            case .sampleTooLarge:
                "a command may draw \(CollectionLimits.handledMembers) members, so ask for fewer; nothing was done"
            case .tooMuchToCombine:
                "a command may combine \(CollectionLimits.mergedMembers) members of sets or "
                    + "\(CollectionLimits.handledMembers) of sorted sets, so scan them instead; nothing was done"
            case .tooMuchToMatch: "the pattern takes more than 16 million comparisons, so use a shorter one"
            case .invalid: "the operation does not suit the type of its collection"
            }
        self.init(text, code: refusal == .wrongType ? "WRONGTYPE" : "ERR")
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCatalogue
import SynclineFormats
import SynclineLockCore
import SynclineRESP
import SynclineRedisCommands
import SynclineReplica
import SynclineServices

/// The RESP form of an operation: it reads the command's arguments and writes its answer.
///
/// Positional arguments come first, and options follow in any order. A list that is declared after the options takes
/// all that remains, so that a lock may be named like an option there.
final class RESPOperation: Sendable {
    /// What the parser needs of a field, without any reference that would have to be counted.
    private struct Option {
        var key: CommandKey?
        var id: Int
        var valueCount: Int
        var mayRepeat: Bool
    }

    let operation: APIOperation
    let subcommand: String?
    /// The syntax is what follows the command's name in a usage text.
    let syntax: String
    private let positionals: [(id: Int, isList: Bool)]
    private let trailingList: Int?
    private let options: [Option]
    private let optionFields: [FieldInfo]
    private let groups: [(id: Int, parts: [Int])]
    private let hasAlternatives: Bool

    init(_ operation: APIOperation) {
        self.operation = operation
        subcommand = operation.command?.name.split(separator: " ").dropFirst().first.map(String.init)
        let fields = operation.fields.filter(\.isInRESP)
        syntax = (subcommand.map { $0 + " " } ?? "") + Self.syntax(fields)
        positionals = fields.prefix { $0.form == .positional || $0.form == .list }.map { ($0.id, $0.form == .list) }
        let rest = fields.dropFirst(positionals.count)
        trailingList = rest.first { $0.form == .list }?.id
        groups = rest.compactMap { field in field.parts.map { (field.id, $0.map(\.id)) } }
        optionFields = rest.filter { $0.form != .list }.flatMap { $0.parts ?? [$0] }
        hasAlternatives = optionFields.contains { $0.replaces != nil }
        options = optionFields.map {
            let count = $0.form == .pairs ? 2 : $0.form == .option || $0.form == .repeated ? 1 : 0
            return Option(
                key: CommandKey($0.word),
                id: $0.id,
                valueCount: count,
                mayRepeat: count == 2 || $0.form == .repeated
            )
        }
    }

    private static func syntax(_ fields: [FieldInfo]) -> String {
        let words = fields.filter { $0.replaces == nil }.flatMap { field -> [String] in
            if let parts = field.parts {
                return ["[\(syntax(parts.filter(\.isRequired)))]"]
                    + parts.filter { !$0.isRequired }.map { syntax([$0]) }
            }
            let text = ([field] + fields.filter { $0.replaces == field.id }).map(\.syntax).joined(separator: "|")
            guard case .array(_, let count) = field.schema else { return [field.isRequired ? text : "[\(text)]"] }
            return (count.lowerBound > 0 && field.isRequired ? [text] : []) + ["[\(text) …]"]
        }
        return words.joined(separator: " ")
    }

    /// `words` are the bytes of the command's arguments.
    func request(_ command: RESPCommand, _ words: RESPArguments, defaultTTL: UInt64) throws -> ServiceRequest {
        var given = Arguments(.resp, defaultTTL: defaultTTL)
        var next = subcommand == nil ? 1 : 2
        for (id, isList) in positionals where isList || next < words.count {
            let start = next
            next = min(next + 1, words.count)
            while isList, next < words.count, option(words[next]) == nil { next += 1 }
            given.add(isList ? .list(command[start..<next]) : .bytes(command.argument(start)), for: id)
        }
        try readOptions(command, words, from: &next, into: &given)
        if let trailingList {
            given.add(.list(command[next..<words.count]), for: trailingList)
        } else if next < words.count {
            let word = String(decoding: words[next].prefix(64), as: UTF8.self)
            throw BadRequest.unknownOption(
                word,
                suggestion: Suggestion.nearest(to: word, among: optionFields.map(\.word))
            )
        }
        for (id, parts) in groups where parts.contains(where: given.has) { given.add(.group(given), for: id) }
        if hasAlternatives { try given.checkAlternatives(optionFields) }
        guard let request = operation.request else { throw Problem(.invalid, "this command is served only by HTTP") }
        return try request(given)
    }

    private func option(_ word: UnsafeRawBufferPointer) -> Int? {
        guard !options.isEmpty, let key = CommandKey(word) else { return nil }
        return options.firstIndex { $0.key == key }
    }

    private func readOptions(
        _ command: RESPCommand,
        _ words: RESPArguments,
        from next: inout Int,
        into given: inout Arguments
    ) throws(BadRequest) {
        var lists: [Int: [Argument]]?
        while next < words.count, let index = option(words[next]) {
            let option = options[index]
            guard !given.has(option.id) else { throw .repeated(optionFields[index]) }
            guard next + option.valueCount < words.count else { throw .missingValue(optionFields[index]) }
            switch option.valueCount {
            case 0: given.add(.json(.bool(optionFields[index].form == .flag(true))), for: option.id)
            case 1 where !option.mayRepeat: given.add(.bytes(command.argument(next + 1)), for: option.id)
            default:
                if lists == nil { lists = [:] }
                lists?[option.id, default: []] += command[next + 1..<next + 1 + option.valueCount]
            }
            next += 1 + option.valueCount
        }
        if let lists { for (id, words) in lists { given.add(.list(words), for: id) } }
    }

    /// Throws, and writes nothing, when the answer is an error.
    func write(_ result: ServiceResult, into writer: inout RESPWriter) throws {
        // A lock that is not granted is no error in RESP.
        if case .lock(.lock(.notAcquired)) = result { return writer.null() }
        if let problem = result.problem { throw problem }
        guard let write = operation.write else { return writer.simple("OK") }
        if try write(result, &writer) { return }
        guard operation.nullWhen != nil else { throw Problem.unanswered }
        writer.null()
    }
}

extension RESPCommand {
    subscript(range: Range<Int>) -> [Argument] { range.map { .bytes(argument($0)) } }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCommands
import SynclinePrimitives

@testable import SynclineCollectionCore

/// A reply as the lines of RESP, with each bulk string behind a `$` instead of its length.
struct Lines: ReplySink {
    var isRESP3 = true
    var all: [String] = []

    mutating func simple(_ text: StaticString) { all.append("+\(text)") }
    mutating func error(_ message: String) { all.append("-" + message) }
    mutating func integer(_ value: Int) { all.append(":\(value)") }
    mutating func double(digits: [UInt8]) {
        all.append((isRESP3 ? "," : "$") + String(decoding: digits, as: UTF8.self))
    }
    mutating func bulk(_ bytes: Bytes) { all.append("$" + String(decoding: bytes, as: UTF8.self)) }
    mutating func null() { all.append("_") }
    mutating func nullArray() { all.append(isRESP3 ? "_" : "*-1") }
    mutating func array(_ count: Int) { all.append("*\(count)") }
    mutating func set(_ count: Int) { all.append(isRESP3 ? "~\(count)" : "*\(count)") }
    mutating func map(_ count: Int) { all.append(isRESP3 ? "%\(count)" : "*\(2 * count)") }
}

/// Collections by their keys, which answer commands.
struct Keyspace: CollectionKeys {
    static let commands = Dictionary(uniqueKeysWithValues: CollectionCommand.all.map { ($0.name, $0) })

    var values: [String: CollectionValue] = [:]
    var limits = CollectionLimits()
    var isRESP3 = true
    var now: UInt64 = 0
    /// The inverses of the last command's edits, or nil if it has replaced a key.
    private(set) var undo: [(key: String, edit: CollectionEdit)]? = []
    /// The bytes of each operation, its answer and its edits, if they are wanted.
    var encodings: [[UInt8]]?
    private var keys: [String] = []
    private var random = SeededRandom(seed: 1)

    var count: Int { keys.count }
    var isTrial: Bool { false }

    mutating func perform(_ operation: CollectionOperation, at place: Int) -> CollectionAnswer {
        let (answer, edits) = operation.evaluate(on: values[keys[place]], limits: limits)
        if encodings != nil {
            encodings? += [operation.encoded, answer.encoded, edits.encoded]
        }
        var value = values.removeValue(forKey: keys[place]) ?? CollectionValue(operation.type)
        for edit in edits { undo?.append((keys[place], value.apply(edit))) }
        if value.exists { values[keys[place]] = value }
        return answer
    }

    mutating func store(_ value: CollectionValue, at place: Int) {
        values[keys[place]] = value.exists ? value : nil
        undo = nil
    }

    @discardableResult
    mutating func run(_ words: [String]) -> [String] {
        var lines = Lines(isRESP3: isRESP3)
        undo = []
        do {
            let call = try Self.commands[words[0]]!.parse(
                words.dropFirst().map { Array($0.utf8) },
                seed: random.next(),
                now: now
            )
            keys = call.keys.map { String(decoding: $0, as: UTF8.self) }
            call.shape.write(try call.program.run(on: &self, limits: limits), keys: call.keys, into: &lines)
        } catch {
            lines.error((error as? CommandMistake ?? CommandMistake(error as! CollectionRefusal)).line)
        }
        return lines.all
    }

    @discardableResult
    mutating func callAsFunction(_ command: String) -> String {
        run(command.split(separator: " ").map(String.init)).joined(separator: " ")
    }
}

extension ByteCodable {
    var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.put(self)
        return writer.bytes
    }

    init(encoded: [UInt8]) throws {
        var reader = ByteReader(encoded)
        self = try reader.read()
        try reader.expectEnd()
    }
}

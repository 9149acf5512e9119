// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRedisCommands
import SynclineScriptTesting
import SynclineServices
import SynclineSimulator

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
    var values: [String: CollectionValue] = [:]
    var limits = CollectionLimits()
    var isRESP3 = true
    /// Releases before 0.14.0 logged no operation that counts what it removes from a stream.
    var countsRemovals = true
    var now: UInt64 = 0
    /// The inverses of the last command's edits, or nil if it has replaced a key.
    private(set) var undo: [(key: String, edit: CollectionEdit)]? = []
    /// The bytes of each operation, its answer and its edits, if they are wanted.
    var encodings: [[UInt8]]?
    private(set) var pauses = 0
    private var keys: [String] = []
    private var random = SeededRandom(seed: 1)

    var count: Int { keys.count }
    var isTrial: Bool { false }

    mutating func perform(_ operation: CollectionOperation, at place: Int) -> CollectionAnswer {
        var options = operation.options
        if !countsRemovals, operation.type == .stream { options.remove(.countsRemovals) }
        let operation = CollectionOperation(operation.type, operation.action, options: options)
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
            let context = FixedContext(now: Int64(now), seed: random.next(), isUpgraded: countsRemovals)
            let parsed = try context.parse(words).command
            let request =
                switch parsed.request {
                case .collections(let request): request
                case .write(let key, .collection(let operation), _):
                    CollectionRequest(keys: [key], program: .each([operation]))
                default: throw RedisError("this is no command for collections")
                }
            guard case .members(let shape) = parsed.shape else { throw RedisError.syntax }
            keys = request.keys.map { String(decoding: $0.name, as: UTF8.self) }
            var progress = ProgramProgress()
            var answers: [CollectionAnswer]
            repeat {
                do { answers = try request.program.advance(&progress, on: &self, limits: limits) } catch {
                    answers = [.refused(error)]
                }
                if progress.isUnfinished { pauses += 1 }
            } while progress.isUnfinished
            shape.write(answers, keys: request.keys.map(\.name), into: &lines)
        } catch {
            lines.error((error as! RedisError).line)
        }
        return lines.all
    }

    @discardableResult
    mutating func callAsFunction(_ command: String) -> String {
        run(command.split(separator: " ").map(String.init)).joined(separator: " ")
    }
}

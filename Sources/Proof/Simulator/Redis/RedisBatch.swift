// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRedisCommands
import SynclineScriptCore
import SynclineServices

/// The commands that get one answer: a single one, a MULTI or a script.
struct RedisBatch: CustomStringConvertible {
    struct Step {
        let words: [String]
        let id: CommandID
        let command: ParsedCommand
    }

    /// Its first argument is the error with which it ends, if any. Each command follows the number of its words.
    private static let script = """
        local replies, place = {}, 2
        while place <= #ARGV do
          local last = place + ARGV[place]
          replies[#replies + 1] = redis.pcall(unpack(ARGV, place + 1, last))
          place = last + 1
        end
        if ARGV[1] ~= '' then error(ARGV[1]) end
        return replies
        """
    /// Scripts that only read have their own text, because a node remembers that of each.
    private static let reader = script + " -- reads"
    static let plannedError = "planned"

    let origin: CommandOrigin
    let steps: [Step]
    /// The EVAL that carries the steps, or the WATCH before them.
    private(set) var frame: Step?
    /// Whether the script ends with an error, which undoes it.
    private(set) var fails = false
    /// Whether a single command goes into the transaction of its pipeline.
    var isPipelined = false

    init(_ steps: [Step], from origin: CommandOrigin, watching watch: Step? = nil) {
        self.steps = steps
        self.origin = origin
        frame = watch
    }

    /// Puts the steps into a script that declares these keys.
    mutating func frame(declaring keys: [String], byDigest: Bool, fails: Bool, parse: ([String]) -> Step?) {
        let name = (byDigest ? "EVALSHA" : "EVAL") + (origin == .readOnlyScript ? "_RO" : "")
        let text = origin == .readOnlyScript ? Self.reader : Self.script
        let head = [name, byDigest ? SHA1.hexadecimal(text) : text, "\(keys.count)"] + keys
        self.fails = fails
        frame = parse(head + [fails ? Self.plannedError : ""] + steps.flatMap { ["\($0.words.count)"] + $0.words })
    }

    var request: CacheRequest {
        origin == .multi || isPipelined ? .transaction(transaction) : (frame ?? steps[0]).command.request
    }

    var transaction: RequestTransaction {
        guard origin == .multi || isPipelined else { return RequestTransaction(requests: [request]) }
        var transaction = RequestTransaction(watching: [])
        for step in steps { transaction.append(step.command, as: step.id) }
        return transaction
    }

    var watchedKeys: [CacheKey] { if case .watch(let keys) = frame?.command.request { keys } else { [] } }

    var isFlush: Bool { steps[0].id.has(.noMulti) }

    /// Whether it takes effect as a whole or not at all.
    var isAtomic: Bool { !isFlush }

    /// Returns a reply for each step, or only one if the batch as a whole has failed.
    func replies(in result: CacheResult, by encoder: CacheEncoder) -> [ScriptReply] {
        let results = if case .transacted(let done) = result { done.results } else { [result] }
        if frame?.id.has(.runsScript) == true, case .scripted(.array(let replies)) = results[0] { return replies }
        return zip(results, steps).map { encoder.reply($0, $1.command.shape).flattened }
    }

    var description: String {
        "\(origin) [" + steps.prefix(8).map { $0.words.prefix(12).joined(separator: " ") }.joined(separator: "; ") + "]"
    }
}

extension FixedContext {
    /// Returns nil for words that a node would refuse at once.
    func step(_ words: [String], in database: CacheDatabase = .zero, from origin: CommandOrigin = .connection)
        -> RedisBatch.Step?
    {
        (try? parse(words, in: database, from: origin)).map {
            RedisBatch.Step(words: words, id: $0.id, command: $0.command)
        }
    }
}

extension ScriptReply {
    /// The reply as RESP2 has it.
    var flattened: ScriptReply {
        switch self {
        case .array(let elements), .set(let elements), .map(let elements): .array(elements.map(\.flattened))
        default: self
        }
    }

    var errorLine: String? { if case .error(let line) = self { line } else { nil } }

    var text: String {
        switch self {
        case .bulk(let bytes): String(decoding: bytes, as: UTF8.self).debugDescription
        case .array(let elements): "\(elements.count)[" + elements.prefix(12).map(\.text).joined(separator: " ") + "]"
        default: "\(self)"
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineClient
import SynclineRESP

typealias RedisWords = [[UInt8]]

/// A connection to one side of an import.
struct ImportLink: Sendable {
    /// Well below the number that may wait on a connection. A transaction can have more.
    private static let commandsAtOnce = 1_024

    let pipeline: RedisPipeline

    init(to endpoint: Endpoint) async throws { pipeline = try await RedisPipeline(to: endpoint) }

    func logIn(with arguments: [String]) async throws {
        try await send([RedisWords("AUTH") + arguments.map { Array($0.utf8) }])
    }

    @discardableResult
    func ask(_ command: String, key: [UInt8]? = nil, then rest: String = "") async throws -> RESPValue {
        try await send([RedisWords(command, key: key, then: rest)])[0]
    }

    /// Throws the first error among the answers, including those within that of EXEC.
    @discardableResult
    func send(_ commands: [RedisWords]) async throws -> [RESPValue] {
        var answers: [RESPValue] = []
        for first in stride(from: 0, to: commands.count, by: Self.commandsAtOnce) {
            answers += try await pipeline.send(Array(commands[first...].prefix(Self.commandsAtOnce)))
        }
        for answer in answers {
            for case .error(let line) in answer.elements ?? [answer] { throw ImportRefusal(reason: line) }
        }
        return answers
    }

    /// Returns one page of SCAN or its kin, with nil as the cursor after the last.
    func scan(_ command: String, key: [UInt8]? = nil, from cursor: String, count: Int) async throws -> (
        words: RedisWords, next: String?
    ) {
        guard let page = try await ask(command, key: key, then: "\(cursor) COUNT \(count)").elements, page.count == 2,
            let next = page[0].string
        else { throw ImportRefusal(reason: "the answer to \(command) is no page") }
        return (page[1].words, next == "0" ? nil : next)
    }

    func info(_ section: String = "") async throws -> RedisInfo {
        RedisInfo(try await ask("INFO \(section)").string ?? "")
    }

    /// Returns nil if the server lacks the setting or does not tell it.
    func setting(_ name: String) async throws -> String? {
        try await unlessRefused { try await ask("CONFIG GET \(name)")[name]?.string }
    }
}

extension RedisWords {
    init(_ command: String, key: [UInt8]? = nil, then rest: String = "") {
        func split(_ text: String) -> RedisWords { text.split(separator: " ").map { [UInt8]($0.utf8) } }
        self = split(command) + (key.map { [$0] } ?? []) + split(rest)
    }
}

extension RESPValue {
    /// All strings in it, in their order.
    var words: RedisWords {
        if case .bulk(let bytes) = self { [Array(buffer: bytes)] } else { elements?.flatMap(\.words) ?? [] }
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineClient
import SynclineRESP

typealias RedisWords = [[UInt8]]

/// An error that a server has answered, or a reason not to copy a key.
struct ImportRefusal: Error {
    let reason: String

    var code: Substring { reason.prefix { $0 != " " } }
    var isPassing: Bool { ["BUSY", "UNAVAILABLE", "UNKNOWN", "LOADING"].contains(code) }
}

/// A connection to one side of an import, logged in and in one database.
struct ImportLink: Sendable {
    private let pipeline: RedisPipeline

    /// - Parameter login: The arguments of AUTH, or none.
    init(to endpoint: Endpoint, login: [String], database: Int) async throws {
        pipeline = try await RedisPipeline(to: endpoint)
        if !login.isEmpty { try await send([(["AUTH"] + login).map { Array($0.utf8) }]) }
        if database != 0 { try await ask("SELECT \(database)") }
    }

    static func words(_ command: String, key: [UInt8]? = nil, then rest: String = "") -> RedisWords {
        func split(_ text: String) -> RedisWords { text.split(separator: " ").map { Array($0.utf8) } }
        return split(command) + (key.map { [$0] } ?? []) + split(rest)
    }

    @discardableResult
    func ask(_ command: String, key: [UInt8]? = nil, then rest: String = "") async throws -> RESPValue {
        try await send([Self.words(command, key: key, then: rest)])[0]
    }

    /// Throws the first error among the answers.
    @discardableResult
    func send(_ commands: [RedisWords]) async throws -> [RESPValue] {
        let answers = try await pipeline.send(commands)
        for case .error(let line) in answers { throw ImportRefusal(reason: line) }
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

    /// Returns the lines `name:value` of a section of INFO.
    func info(_ section: String) async throws -> [(name: String, value: String)] {
        (try await ask("INFO \(section)").string ?? "").split(whereSeparator: \.isNewline).compactMap { line in
            line.firstIndex(of: ":").map { (String(line[..<$0]), String(line[$0...].dropFirst())) }
        }
    }
}

extension RESPValue {
    /// All strings in it, in their order.
    var words: RedisWords {
        if case .bulk(let bytes) = self { [Array(buffer: bytes)] } else { elements?.flatMap(\.words) ?? [] }
    }
}

// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineClient
import SynclineRESP

/// The cluster that gets the keys, and what it says it can do.
struct ImportTarget {
    private let nodes: TargetNodes
    private(set) var info = RedisInfo("")
    private(set) var hasBackingStore = false
    private(set) var hasKeyspaceEvents = false
    /// The words of each command's syntax, among which are its subcommands.
    private var syntax: [String: [Substring]] = [:]

    init(nodes: [Endpoint]) async throws {
        self.nodes = TargetNodes(nodes)
        try await links(database: 0).withLink { link in
            info = try await link.info()
            hasKeyspaceEvents = try await link.setting("notify-keyspace-events")?.isEmpty == false
            for command in try await link.ask("COMMAND DOCS").pairs ?? [] {
                let arguments = command.value["arguments"]?.words.map { String(decoding: $0, as: UTF8.self) } ?? []
                syntax[command.key.string ?? ""] = arguments.flatMap { argument in
                    argument.lowercased().split(whereSeparator: "[ |]".contains)
                }
            }
            // Only the refusal of collections tells.
            if case .error(let line) = try await link.pipeline.send([RedisWords("HLEN", key: [])])[0] {
                hasBackingStore = line.contains("backing store")
            }
        }
    }

    /// - Parameter command: A name as Redis' statistics have it, such as `get` or `object|freq`.
    func has(command: String) -> Bool {
        let words = command.split(separator: "|")
        return syntax[String(words.first ?? "")].map { words.dropFirst().allSatisfy($0.contains) } ?? false
    }

    func links(database: Int) -> LinkPool { LinkPool(database: database, open: nodes.connect) }
}

/// Remembers the node that was last reached, so that a dead one delays the import only once.
private final class TargetNodes: Sendable {
    private let all: [Endpoint]
    private let reached = Atomic(0)

    init(_ all: [Endpoint]) { self.all = all }

    func connect(attempt: Int) async throws -> ImportLink {
        let place = attempt == 0 ? reached.load(ordering: .relaxed) : attempt % all.count
        let link = try await ImportLink(to: all[place])
        if let token = try await all[place].access?.token(within: .seconds(5)) { try await link.logIn(with: [token]) }
        reached.store(place, ordering: .relaxed)
        return link
    }
}

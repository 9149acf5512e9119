// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport

protocol TokenSubcommand: AsyncParsableCommand {
    var http: HTTPOptions { get }
    var connection: ConnectionOptions { get }

    func run(at node: TokenRequests) async throws
}

extension TokenSubcommand {
    func run() async throws {
        try await Failure.reporting { try await run(at: TokenRequests(http.addresses(connection))) }
    }

    func report(_ done: String, _ change: TokenChange) {
        connection.report(done + (change.unconfirmed.isEmpty ? " on every node" : ""), change)
        for each in change.unconfirmed { Console.error("\(each.node) has not confirmed the change: \(each.reason)") }
    }
}

/// All requests go to the first node that answers, because a change that is sent to a second one might happen twice.
struct TokenRequests {
    static let discussion = "The command waits briefly for all nodes, and names those that do not confirm the change."
    private static let patience = Duration.seconds(2)

    let caller: CallerView
    private let node: [Endpoint]

    init(_ addresses: [Endpoint]) async throws {
        let answer = try await HTTPRequest.send("/v1/whoami", to: addresses)
        caller = try ClusterRequests.checked(answer).decoded(CallerView.self)
        node = answer.sender.map { [$0] } ?? addresses
    }

    func ask<Answer: Decodable>(
        _ method: String,
        _ path: String,
        _ body: TokenBody? = nil,
        remedy: String = "see what exists with: syncline token list"
    ) async throws -> Answer {
        do throws(HTTPError) {
            // The node gives up sooner than this, and then says whether anything was done.
            let text = body.map { JSONText.encode($0) }
            let answer = try await HTTPRequest.send(path, method: method, body: text, to: node, timeout: .seconds(15))
            return try ClusterRequests.checked(answer, remedy: remedy).decoded(Answer.self)
        } catch {
            guard error.isUnreachable, method != "GET" else { throw error }
            let remedy = "it is unknown whether the change was made; find out with: syncline token list"
            throw HTTPError(message: error.message, remedy: remedy, isUnreachable: true)
        }
    }

    func change(_ method: String, _ name: String, query: String = "", body: TokenBody? = nil) async throws
        -> TokenChange
    {
        // The members are asked for first, because the change may take the caller's own right to ask. A caller
        // without `all` goes straight to the refusal that names that grant.
        let members = caller.grants.contains("all") ? try await ClusterRequests.cluster(node).nodes : []
        let changed: Changed = try await ask(method, "/v1/tokens/\(name)\(query)", body)
        return try await withThrowingTaskGroup(of: TokenChange.Laggard?.self) { group in
            for member in members {
                // Another node's refusal of the caller's own token would pass for this one's confirmation.
                let all = member.isSelf ? node : node.ways(to: member.httpAddress)
                let ways = name == caller.name || !member.isConnected ? Array(all.prefix(1)) : all
                group.addTask {
                    try await Self.wait(for: changed.version, of: member.name, at: ways, isOwn: name == caller.name)
                        .map { TokenChange.Laggard(node: member.name, reason: $0) }
                }
            }
            var laggards: [TokenChange.Laggard] = []
            for try await case let laggard? in group { laggards.append(laggard) }
            return TokenChange(version: changed.version, unconfirmed: laggards.sorted { $0.node < $1.node })
        }
    }

    private struct Changed: Decodable {
        var version: UInt64
    }

    private struct Status: SnakeCaseReport, Decodable {
        var node: String?
        var auth: String?
        var accessVersion: UInt64?
    }

    /// Returns nil once the node has the table, and otherwise the reason why it may not have it.
    private static func wait(for version: UInt64, of node: String, at ways: [Endpoint], isOwn: Bool) async throws
        -> String?
    {
        let deadline = ContinuousClock.now + patience
        while ContinuousClock.now < deadline {
            do throws(HTTPError) {
                let answer = try await HTTPRequest.send("/status", to: ways, node: node, timeout: patience)
                let status = try ClusterRequests.checked(answer).decoded(Status.self)
                guard status.auth ?? "off" != "off" else { return "it does not check tokens" }
                if status.accessVersion ?? 0 >= version { return nil }
            } catch {
                // A node that refuses the caller has learned that the caller gave up its own token or grant.
                if isOwn, error.isDenial { return nil }
                return error.isUnreachable ? "it cannot be reached at \(ways[0]) (\(error.firstCause))" : error.message
            }
            try await Task.sleep(for: .milliseconds(100))
        }
        return "it still has an older table of principals"
    }
}

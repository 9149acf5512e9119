// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport

/// The subcommands of `syncline cluster` that ask a node.
enum ClusterCommand {
    struct Transfer: ClusterSubcommand {
        static let configuration = CommandConfiguration(
            abstract: "Hand a shard's leadership to another node, for example before maintenance.",
            discussion: "Send this to the leading node with --http. With --shard, any node can find the leader."
        )

        @Option(help: "The shard to hand over. By default the node hands over all shards that it leads.")
        var shard: Int?

        @Option(help: ArgumentHelp("The node that is to lead. By default the best one is chosen.", valueName: "node"))
        var to: String?

        @OptionGroup var options: ClusterOptions

        func run(_ addresses: [Endpoint]) async throws {
            let moved = try await ClusterRequests.transfer(shard: shard, to: to, addresses)
            let list = moved.shards.map { "\($0)" }.joined(separator: ", ")
            let text = "handing over shard(s) \(list); see the result with: syncline cluster shards"
            options.report(list.isEmpty ? "this node leads no shard, so nothing was handed over" : text, moved)
        }
    }
}

/// The commands that ask one node about the cluster share these options.
struct ClusterOptions: ParsableArguments {
    @Flag(help: "A short form of --output json.")
    var json = false

    @OptionGroup var http: HTTPOptions
    @OptionGroup var connection: ConnectionOptions

    var isJSON: Bool { json || connection.output == .json }

    func report(_ text: @autoclosure () -> String, _ object: some Encodable) {
        Console.out(isJSON ? JSONText.encode(object) : text())
    }
}

/// Such a command works over HTTP. Its failures become a message and an exit status.
protocol ClusterSubcommand: AsyncParsableCommand {
    var options: ClusterOptions { get }

    func run(_ addresses: [Endpoint]) async throws
}

extension ClusterSubcommand {
    func run() async throws {
        try await Failure.reporting { try await run(options.http.addresses(options.connection)) }
    }
}

enum ClusterRequests {
    static func cluster(_ addresses: [Endpoint], node: String? = nil) async throws -> ClusterView {
        try await checked(HTTPRequest.send("/v1/cluster", to: addresses, node: node)).decoded(ClusterView.self)
    }

    static func shards(_ addresses: [Endpoint], all: Bool = false) async throws -> [ShardView] {
        let answer = try await HTTPRequest.send("/v1/cluster/shards" + (all ? "?all=true" : ""), to: addresses)
        return try checked(answer).decoded(ShardsView.self).shards
    }

    static func upgrade(_ addresses: [Endpoint]) async throws -> UpgradeView {
        let answer = try await HTTPRequest.send("/v1/cluster/upgrade", to: addresses)
        return try checked(answer, remedy: remedy(answer)).decoded(UpgradeView.self)
    }

    /// Returns the first address that answers. A change goes to that alone, because a node that hangs would carry out
    /// its copy when it wakes, long after the answer of the next.
    private static func oneNode(of addresses: [Endpoint]) async throws -> [Endpoint] {
        guard addresses.count > 1 else { return addresses }
        return try await HTTPRequest.send("/livez", to: addresses).sender.map { [$0] } ?? addresses
    }

    static func change(_ method: String, _ path: String, body: String? = nil, _ addresses: [Endpoint]) async throws
        -> ChangeView
    {
        let answer = try await HTTPRequest.send(
            "/v1/cluster" + path,
            method: method,
            body: body ?? (method == "DELETE" ? nil : "{}"),
            to: oneNode(of: addresses),
            timeout: changeTimeout
        )
        return try checked(answer, remedy: remedy(answer)).decoded(ChangeView.self)
    }

    /// A node without a quorum needs its whole request timeout to say so.
    private static let changeTimeout = Duration.seconds(15)

    private static func remedy(_ answer: HTTPResponse) -> String? {
        (try? answer.decoded(ProblemView.self))?.code == "upgrade_first"
            ? "see for which nodes the cluster waits with: syncline cluster status" : nil
    }

    static func transfer(shard: Int?, to target: String?, _ addresses: [Endpoint]) async throws -> TransferView {
        struct Body: Encodable {
            var shard: Int?
            var target: String?
        }
        let body = JSONText.encode(Body(shard: shard, target: target))
        var answer = try await HTTPRequest.send("/v1/cluster/transfer", body: body, to: oneNode(of: addresses))
        // Only the leader can hand over; the node that was asked says who that is.
        if answer.status == 409, let leader = try? answer.decoded(ProblemView.self).leader {
            let member = try await cluster(addresses).nodes.first { $0.name == leader }
            let ways = addresses.ways(to: member?.httpAddress)
            answer = try await HTTPRequest.send("/v1/cluster/transfer", body: body, to: ways, node: leader)
        }
        return try checked(answer).decoded(TransferView.self)
    }

    /// Throws a problem document's words.
    static func checked(_ response: HTTPResponse, remedy: String? = nil) throws(HTTPError) -> HTTPResponse {
        guard response.status >= 400 else { return response }
        let problem = try? response.decoded(ProblemView.self)
        throw HTTPError(
            message: problem?.detail ?? problem?.title ?? "the node answered with HTTP status \(response.status)",
            remedy: response.status == 503
                ? "start the nodes that are missing, and try again"
                : remedy ?? "check the cluster with: syncline cluster status"
        )
    }
}

// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport

extension ClusterCommand {
    private static let pollPause = Duration.milliseconds(250)
    /// A wait outlasts a restart of the only node that this machine can reach.
    private static let outageLimit = Duration.seconds(30)

    /// Looks at the maps from this version on, and returns false if the time is up before one is done.
    private static func wait(
        _ timeout: TimeSpan,
        at addresses: [Endpoint],
        from version: UInt64,
        until isDone: (ClusterView) throws -> Bool
    ) async throws -> Bool {
        let began = ContinuousClock.now
        var answered = began
        var told: Set<String> = []
        defer { Console.status("") }
        while timeout.duration.map({ began.duration(to: .now) < $0 }) ?? true {
            do {
                let cluster = try await ClusterRequests.cluster(addresses)
                answered = .now
                if cluster.mapVersion >= version, try isDone(cluster) { return true }
                for warning in cluster.warnings where told.insert(warning).inserted {
                    Console.note("warning: \(warning)")
                }
            } catch let error as HTTPError where !error.isDenial && answered.duration(to: .now) < outageLimit {
                Console.status("no node answers")
            }
            try await Task.sleep(for: pollPause)
        }
        return false
    }

    struct Leave: ClusterSubcommand {
        static let configuration = CommandConfiguration(
            abstract: "Make a node give its copies away and leave the cluster.",
            discussion: """
                The node serves until it holds nothing, and then it ends. The command is refused if fewer active nodes \
                than replicas would be left.
                """
        )

        @Argument(help: "The node that leaves. By default it is the one that is asked.")
        var node: String?

        @Flag(help: "Whether to call the node back instead, if it still holds a replica.")
        var cancel = false

        @Flag(help: "Whether to wait until the node has left.")
        var wait = false

        @Option(help: .time("The longest time to wait. The node goes on leaving."))
        var timeout = TimeSpan(.seconds(3_600))

        @OptionGroup var options: ClusterOptions

        /// The number of equal answers by which an address is taken for one node's, and not a balancer's.
        private static let balancerProbes = 16

        func validate() throws {
            if cancel, wait { throw ValidationError("--cancel takes effect at once, so leave out --wait") }
        }

        func run(_ addresses: [Endpoint]) async throws {
            guard node != nil || addresses.count == 1 else {
                throw ExitStatus.usage.reporting("several addresses are given, so name the node that is to leave")
            }
            let cluster = try await ClusterRequests.cluster(addresses)
            let name = node ?? cluster.node
            for _ in 0..<(node == nil ? Self.balancerProbes : 0)
            where try await ClusterRequests.cluster(addresses).node != name {
                throw ExitStatus.usage.reporting(
                    "several nodes answer at this address, so name the one that is to leave"
                )
            }
            let path = "/nodes/\(name.percentEncoded)/leave"
            let done = try await ClusterRequests.change(cancel ? "DELETE" : "POST", path, addresses)
            guard wait else {
                let text = cancel ? "stays in the cluster" : "is leaving; follow it with: syncline cluster status"
                return options.report("\(name) \(text)", done)
            }
            // The node that was asked may be the one that ends.
            let others = cluster.nodes.filter { $0.name != name }.compactMap { addresses.member(at: $0.httpAddress) }
            try await awaitEnd(of: name, since: done.mapVersion, addresses + others)
            options.report("\(name) has left the cluster", done)
        }

        private func awaitEnd(of name: String, since version: UInt64, _ addresses: [Endpoint]) async throws {
            if try await ClusterCommand.wait(
                timeout,
                at: addresses,
                from: version,
                until: { try Self.hasLeft(name, $0) }
            ) {
                return
            }
            throw ExitStatus.failure.reporting(
                "\(name) has not left within \(timeout.text), and it goes on leaving\n"
                    + "  → see what its moves wait for with: syncline cluster status"
            )
        }

        private static func hasLeft(_ name: String, _ cluster: ClusterView) throws -> Bool {
            guard let member = cluster.nodes.first(where: { $0.name == name }) else { return true }
            guard member.membership == "draining" || member.membership == "down" else {
                throw ExitStatus.failure.reporting("\(name) was called back, or it has joined again")
            }
            Console.status("\(name) still holds copies of \(counted(member.copies, "shard"))")
            return false
        }
    }

    struct Remove: ClusterSubcommand {
        static let configuration = CommandConfiguration(
            abstract: "Replace a dead node without waiting for replace-after.",
            discussion: "The command is refused while the node answers. For a node that runs, use leave."
        )

        @Argument(help: "The node that is given up for good.")
        var node: String

        @OptionGroup var options: ClusterOptions

        func run(_ addresses: [Endpoint]) async throws {
            let done = try await ClusterRequests.change("DELETE", "/nodes/\(node.percentEncoded)", addresses)
            options.report("\(node) is being replaced; follow it with: syncline cluster status", done)
        }
    }

    struct Move: ClusterSubcommand {
        static let configuration = CommandConfiguration(
            abstract: "Move one copy of a shard to another node.",
            discussion: "The shard's holders are then no longer changed for the sake of balance."
        )

        private struct Body: Encodable {
            let shard: Int
            let to: String
            let from: String?
        }

        @Argument(help: "The shard of which a replica moves.")
        var shard: Int

        @Option(help: ArgumentHelp("The node that gets the replica.", valueName: "node"))
        var to: String

        @Option(help: ArgumentHelp("The node that gives it up, in place of the fullest holder.", valueName: "node"))
        var from: String?

        @OptionGroup var options: ClusterOptions

        func validate() throws { try check("the shard", shard, in: 0...Int(UInt16.max)) }

        func run(_ addresses: [Endpoint]) async throws {
            let body = JSONText.encode(Body(shard: shard, to: to, from: from))
            let done = try await ClusterRequests.change("POST", "/moves", body: body, addresses)
            options.report("\(to) is to hold shard \(shard); follow it with: syncline cluster shards --moving", done)
        }
    }

    struct Configure: ClusterSubcommand {
        static let configuration = CommandConfiguration(
            commandName: "set",
            abstract: "Change settings of the whole cluster.",
            discussion: """
                replicas=3         Each shard has this many copies.
                moves=on           With off, copies move only for repairs.
                moves-in=2         This many copies may be on their way to one node.
                moves-out=2        This many copies may be on their way off one node.
                move-bytes=64MiB   A node sends this much for moves in a second.
                replace-after=10m  A silent node is then replaced, and with 0 never.
                key-shards=auto    The keys move into this many shards; auto spreads them for room.

                These are the defaults, and syncline cluster status shows what is set.
                """
        )

        @Argument(help: ArgumentHelp("The settings to change. The others are kept.", valueName: "name=value"))
        var settings: [String]

        @Flag(help: "Whether to wait until the keys are in as many shards as key-shards says.")
        var wait = false

        @Option(help: .time("The longest time to wait. The keys go on moving."))
        var timeout = TimeSpan(.seconds(3_600))

        @OptionGroup var options: ClusterOptions

        func validate() throws { _ = try ClusterAssignment.body(settings) }

        func run(_ addresses: [Endpoint]) async throws {
            let done = try await ClusterRequests.change("PATCH", "", body: ClusterAssignment.body(settings), addresses)
            if wait { try await awaitKeys(since: done.mapVersion, addresses) }
            options.report("the cluster has \(settings.joined(separator: " "))", done)
        }

        private func awaitKeys(since version: UInt64, _ addresses: [Endpoint]) async throws {
            let members = try await ClusterRequests.cluster(addresses).nodes
            let all = addresses + members.compactMap { addresses.member(at: $0.httpAddress) }
            let isDone = try await ClusterCommand.wait(timeout, at: all, from: version) { cluster in
                let slots = cluster.slots
                guard slots.countToMove > 0 else { return true }
                guard cluster.settings.moves || slots.contains(where: { $0.movingTo != nil }) else {
                    throw ExitStatus.failure.reporting("the keys stay where they are while the cluster has moves=off")
                }
                Console.status("the keys are \(slots.whereabouts)")
                return false
            }
            guard !isDone else { return }
            throw ExitStatus.failure.reporting(
                "the keys have not arrived within \(timeout.text), and they go on moving\n"
                    + "  → follow them with: syncline cluster status"
            )
        }
    }
}

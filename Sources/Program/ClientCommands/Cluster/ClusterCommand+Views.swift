// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport
import SynclinePorts

extension ClusterCommand {
    struct Status: ClusterSubcommand {
        static let configuration = CommandConfiguration(
            abstract: "Show the nodes of the cluster and the shards that move, as one node sees them."
        )

        @OptionGroup var options: ClusterOptions

        func run(_ addresses: [Endpoint]) async throws {
            let cluster = try await ClusterRequests.cluster(addresses)
            guard !options.isJSON else { return Console.out(JSONText.encode(cluster)) }
            Console.out(Self.text(cluster, try await ClusterRequests.shards(addresses, all: true)))
        }

        static func text(_ cluster: ClusterView, _ shards: [ShardView], style: Style = Style()) -> String {
            let state = cluster.isReady ? style.green("ready") : style.red("not ready")
            var lines = ["cluster \(cluster.clusterID), asked \(cluster.node): \(state)"]
            lines += (cluster.notReady + cluster.warnings).map { "  \($0)" }
            let (known, missing) = (cluster.formats, cluster.missingCopies)
            let formats = ProgramFormats(level: known.level, ruleSet: known.ruleSet, peerVersion: known.peerVersion)
            let copies = missing == 0 ? "no copy is" : missing == 1 ? "1 copy is" : "\(missing) copies are"
            lines += [
                "\(cluster.node) runs version \(cluster.version), which knows \(formats)",
                "level \(cluster.level), map version \(cluster.mapVersion), \(copies) missing",
                ClusterAssignment.text(cluster.settings), "the keys are \(cluster.slots.whereabouts)",
            ]
            let hasZones = cluster.nodes.contains { $0.zone != nil }
            let nodes = cluster.nodes.map { node -> [String] in
                let row: [String] = [
                    node.name, node.isSelf ? "this node" : node.isConnected ? "connected" : "unreachable",
                    "\(shards.count { $0.leader == node.name })", node.address, node.clientAddress ?? "-",
                    node.httpAddress ?? "-", cell(node.serve), node.membership, cell(node.copies),
                    cell(node.level),
                ]
                return hasZones ? row + [node.zone ?? "-"] : row
            }
            let headers = [
                "NODE", "STATE", "LEADS", "PEERS", "CLIENTS", "HTTP", "SERVES", "MEMBERSHIP", "COPIES", "LEVEL",
            ]
            lines.append(TextTable.render(hasZones ? headers + ["ZONE"] : headers, nodes, style: style))
            let moves = cluster.moves.map { move -> [String] in
                ["\(move.shard)", cell(move.arriving), cell(move.leaving), "\(move.percent)%", move.waitsFor]
            }
            if !moves.isEmpty {
                lines += ["", TextTable.render(["SHARD", "TO", "FROM", "DONE", "WAITS FOR"], moves, style: style)]
            }
            return lines.joined(separator: "\n")
        }
    }

    struct Shards: ClusterSubcommand {
        static let configuration = CommandConfiguration(
            abstract: "Show each shard's leader, log and holders, as one node sees them."
        )

        @Flag(help: "Whether to show the shards that have no replica on that node too.")
        var all = false

        @Flag(help: "Whether to show only the shards that move, wherever they are.")
        var moving = false

        @OptionGroup var options: ClusterOptions

        func run(_ addresses: [Endpoint]) async throws {
            let shards = try await ClusterRequests.shards(addresses, all: all || moving)
                .filter { !moving || !$0.settled }
            let headers = [
                "SHARD", "LEADER", "ROLE HERE", "TERM", "LAST", "COMMITTED", "APPLIED", "SESSIONS", "LOCKS", "HOLDERS",
                "LEAVING", "LEARNERS",
            ]
            options.report(TextTable.render(headers, shards.map(Self.row)), shards)
        }

        private static func row(_ shard: ShardView) -> [String] {
            let log = [shard.lastIndex, shard.commitIndex, shard.appliedIndex].map { "\($0)" }
            let figures = (log + ["\(shard.sessions)", "\(shard.objects)"]).map { shard.role == "none" ? "-" : $0 }
            let copies = [shard.holders, shard.leaving, shard.learners].map { cell($0) }
            return ["\(shard.shard)", shard.leader ?? "none", shard.role, "\(shard.term)"] + figures + copies
        }
    }

    struct Upgrade: ClusterSubcommand {
        static let configuration = CommandConfiguration(
            abstract: "Show which node runs which program, or finish an upgrade.",
            discussion: """
                The cluster finishes an upgrade by itself when all nodes run the newer program. Afterwards no node can \
                go back to the older one.
                """
        )

        @Flag(help: "Whether to finish the upgrade without waiting.")
        var finish = false

        @Option(help: ArgumentHelp("A node to finish without, because it is dead for good.", valueName: "node"))
        var without: [String] = []

        @OptionGroup var options: ClusterOptions

        func validate() throws {
            guard finish || without.isEmpty else {
                throw ValidationError("--without gives a node up for good, so it needs --finish too")
            }
        }

        func run(_ addresses: [Endpoint]) async throws {
            if finish {
                let body = JSONText.encode(["without": without])
                let done = try await ClusterRequests.change("POST", "/upgrade", body: body, addresses)
                return options.report("the upgrade is finished; no node can go back to the older program", done)
            }
            let state = try await ClusterRequests.upgrade(addresses)
            let next = state.waitsFor.map { "level \(state.level + 1) waits for \($0)" } ?? "that is the newest"
            let rows = state.nodes.map { [$0.name, $0.version ?? "-", cell($0.level)] }
            let table = TextTable.render(["NODE", "VERSION", "LEVEL"], rows)
            options.report("the cluster is at level \(state.level), and \(next)\n\(table)", state)
        }
    }
}

private func cell(_ names: [String]?) -> String {
    guard let names, !names.isEmpty else { return "-" }
    return names.joined(separator: ",")
}

private func cell(_ number: (some BinaryInteger)?) -> String { number.map { "\($0)" } ?? "-" }

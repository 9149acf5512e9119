// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica

extension Problem {
    init(_ error: AdministrationError) {
        switch error {
        case .unknownNode(let name): self = .notFound("there is no node '\(name)'; GET /v1/cluster lists them")
        case .unknownShard(let shard):
            self = .notFound("there is no shard \(shard.rawValue); GET /v1/cluster/shards lists them")
        case .notLeader(let shard, let leader):
            let next = leader.map { "node '\($0)'" } ?? "again shortly"
            self.init(.notLeader, "this node does not lead shard \(shard.rawValue); ask \(next)")
            evidence = .leader(leader)
        case .notReplica(let shard, let target):
            let what = shard.map { "shard \($0.rawValue)" } ?? "any shard that this node leads"
            let hint = "GET /v1/cluster/shards lists the replicas"
            self.init(.notReplica, "node '\(target)' keeps no copy of \(what), so it cannot lead it; \(hint)")
        case .leadsAlready(let target):
            self.init(.leadsAlready, "node '\(target)' is already the leader; name another node")
        case .drained(let node): self.init(.drained, "node '\(node)' is drained; resume it or name another node")
        case .unreachable(let node):
            self.init(.unavailable, "node '\(node)' does not answer; nothing was done")
        case .unconfirmed(let node):
            self.init(.unknown, "node '\(node)' did not confirm the change in time; see GET /v1/cluster/overview")
        case .notChanged(.unavailable(.unknown, let reason)):
            self.init(.unknown, "\(reason); the outcome is unknown, and the request may safely be repeated")
        case .notChanged(let response): self = Problem(response) ?? .unanswered
        }
    }

    init(_ refusal: ClusterRefusal, _ reason: String) {
        let kind: Kind =
            switch refusal {
            case .invalid: .invalid
            case .notFound: .notFound
            case .upgradeFirst: .upgradeFirst
            case .answers: .nodeAnswers
            case .tooFewNodes: .tooFewNodes
            case .conflict: .wrongState
            }
        self.init(kind, reason)
    }

    init(_ refusal: BackupRefusal) {
        switch refusal {
        case .notFound(let text): self.init(.notFound, text)
        case .busy(let text): self.init(.limit, text)
        case .failed(let text): self.init(.unavailable, text)
        }
    }
}

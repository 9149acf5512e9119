// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclineSettings

extension AdmissionStep.Obstacle {
    /// Completes "the node waits for", and says what to do where waiting will not help.
    func text(own: EmptyNode, _ probeResults: [ProbeResult]) -> String {
        let quorum = own.terms.quorum
        switch self {
        case .severalClusters:
            let members = probeResults.filter { if case .member = $0.answer { true } else { false } }
            let other = members.first { $0.answer != members[0].answer } ?? members[0]
            return "seeds of one cluster, but \(members[0].address) and \(other.address) belong to different ones; "
                + "correct seeds"
        case .noMember:
            return "a member of its cluster to answer at \(Self.list(probeResults))"
        case .tooMany(let count):
            return "a higher bootstrap-expect, because \(count) empty nodes could found two clusters of \(quorum); "
                + "start them with --bootstrap-expect \(count / 2 + 1)"
        case .silence:
            return "an answer from \(Self.list(probeResults.filter { $0.answer == .silent })), which may have the "
                + "cluster's data; to create a new, empty cluster anyway, remove those addresses from seeds"
        case .tooFew(let count):
            return "\(quorum) empty nodes to found a cluster with, and has found \(count), including itself"
        case .sameName(let name):
            return "founders with names of their own, but two are called \(name); give one another node-id"
        case .otherTerms(let other):
            return "founders with the same settings, but \(other.node.name) has another value for "
                + "\(Self.difference(own.terms, other.terms)); start them alike"
        }
    }

    private static func list(_ probeResults: [ProbeResult]) -> String {
        let shown = 5
        let rest = probeResults.count > shown ? " and \(probeResults.count - shown) more" : ""
        return probeResults.prefix(shown).map(\.address).joined(separator: ", ") + rest
    }

    private static func difference(_ own: BootstrapTerms, _ other: BootstrapTerms) -> String {
        let keys = ["bootstrap-expect", "shards", "replicas"] + Settings.quotaKeys
        func values(_ terms: BootstrapTerms) -> [UInt64] {
            [terms.quorum, terms.shards, terms.replicas].map { UInt64($0) } + terms.quotas
        }
        return zip(keys, zip(values(own), values(other))).first { $1.0 != $1.1 }?.0 ?? "memory"
    }
}

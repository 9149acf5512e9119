// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport

/// One shard's distance from losing its majority.
struct ShardQuorum: Encodable, Sendable {
    let shard: Int
    let leader: String?
    let replicas: [String]
    /// The replicas that do not count, because they are `down`, `halted`, `cut off` or `behind`.
    let missing: [String: String]
    /// The number of further replicas that may fail. It is negative when the majority is lost.
    let margin: Int
    private let links: ReplicaLinks

    private enum CodingKeys: CodingKey {
        case shard, leader, replicas, missing, margin
    }

    static func all(_ survey: ClusterSurvey, earlier: ClusterSurvey) -> [Self] {
        // A node of an older release runs, so the advice for a lost majority would throw its writes away.
        let unreadable = survey.failures.filter(\.error.isUnreadable).map { "\($0.address)" }
        let running = Set(
            survey.members.filter { $0.isConnected || unreadable.contains($0.httpAddress ?? "") }.map(\.name)
        )
        let broken = survey.brokenLinks.map { $0.map(\.name) }
        return Dictionary(grouping: survey.samples.flatMap(\.status.shards), by: \.shard).values
            .map { Self($0, running, broken, survey, earlier) }.sorted { $0.shard < $1.shard }
    }

    private init(
        _ views: [ShardView],
        _ running: Set<String>,
        _ brokenLinks: [[String]],
        _ survey: ClusterSurvey,
        _ earlier: ClusterSurvey
    ) {
        let number = views[0].shard
        // A follower may still name a leader that has died or stepped down.
        let leader = views.sorted { $0.term > $1.term }.compactMap(\.leader).first { name in
            survey[name].map { $0.shard(number)?.role == "leader" } ?? running.contains(name)
        }
        let committed = earlier.samples.compactMap { $0.shard(number)?.commitIndex }.max() ?? 0
        func fault(_ name: String) -> String? {
            let own = survey[name]?.shard(number)
            guard running.contains(name) else { return "down" }
            if own?.role == "halted" { return "halted" }
            guard let leader else { return nil }
            if (survey[leader]?.isLinked(to: name) ?? survey[name]?.isLinked(to: leader)) == false { return "cut off" }
            // A replica whose disk hangs still applies entries from memory, but it confirms none.
            return (own?.durableIndex ?? .max) < committed ? "behind" : nil
        }
        // A replica that arrives or has been given up may know only of earlier voters.
        let newest = views.max { ($0.commitIndex, $0.term) < ($1.commitIndex, $1.term) } ?? views[0]
        (shard, self.leader, replicas) = (number, leader, newest.replicas)
        missing = replicas.reduce(into: [:]) { $0[$1] = fault($1) }
        links = ReplicaLinks(replicas.filter { fault($0) == nil }, broken: brokenLinks)
        margin = links.margin(majority: replicas.count / 2 + 1)
    }

    func survives(lossOf nodes: [String]) -> Bool { links.canElect(without: nodes, majority: replicas.count / 2 + 1) }

    /// Shards in the same state share one finding.
    static func findings(_ shards: [Self], _ survey: ClusterSurvey) -> [Finding] {
        let check = Finding.Check.quorum
        let weak = shards.filter { $0.leader == nil || $0.margin < 1 || !$0.causes.isEmpty }
        let groups = Dictionary(grouping: weak, by: \.state).values.sorted { $0[0].shard < $1[0].shard }
        var findings = groups.map { group in
            let (first, numbers) = (group[0], group.map { "\($0.shard)" }.listed)
            let subject =
                group.count == 1
                ? "Shard \(numbers) has"
                : group.count == shards.count ? "All \(group.count) shards have" : "Shards \(numbers) have"
            let hasFailed = first.leader == nil || first.margin < 0 || first.missing.values.contains("halted")
            let nodes = Set(first.missing.keys).union(first.links.broken.joined()).sorted()
            return check.found(
                hasFailed ? .failure : .warning,
                nodes,
                "\(subject) \(first.state).",
                remedy: first.remedy
            )
        }
        let silent = survey.members.map(\.name).filter { survey[$0] == nil }
        if silent.count >= shards.first?.replicas.count ?? 0 {
            findings.append(
                check.found(.skipped, silent, "Shards that are kept only by \(silent.listed) were not seen.")
            )
        }
        let least = shards.map(\.margin).min() ?? 0
        return findings.or(check.ok("Every shard has a leader and can lose \(counted(least, "replica"))."))
    }

    private var causes: [String] {
        missing.map { "\($0) is \($1)" }.sorted() + links.broken.map { "\($0[0]) is cut off from \($0[1])" }
    }

    private var state: String {
        let spare = margin == 0 ? "no replica" : counted(margin, "replica")
        let state = margin < 0 ? "no majority" : leader == nil ? "no leader" : "\(spare) to spare"
        return causes.isEmpty ? state : "\(state), because \(causes.listed)"
    }

    private var remedy: String {
        let names = missing.keys.sorted().listed
        return if margin < 0, missing.values.contains("down") {
            "Bring back \(names). If you cannot, save what is left with 'syncline backup --without-quorum FILE' "
                + "and restore it, as \"A lost majority\" in OPERATING.md says."
        } else if missing.values.contains("halted") {
            "Read the halted node's log, and then upgrade or rebuild that node."
        } else if missing.values.contains("behind") {
            "Stop no other node before the replicas have caught up. If they do not, check the disk of \(names)."
        } else if !missing.isEmpty {
            "Bring back \(names), and stop no other node until then."
        } else if !links.broken.isEmpty {
            "Repair the links between the replicas, and stop no node until then."
        } else if leader == nil {
            "Check again, because an election may be under way. If this lasts, check the links and the disks."
        } else {
            "To survive the loss of a node, use a cluster with at least three nodes and three replicas."
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

/// The working replicas of a shard, and the links that are missing between them.
struct ReplicaLinks {
    private let replicas: Set<String>
    /// The pairs of replicas without a link.
    let broken: [[String]]

    init(_ working: [String], broken: [[String]]) {
        replicas = Set(working)
        self.broken = broken.filter(replicas.isSuperset)
    }

    /// Counts the replicas that may fail, whichever they are, while one is left that reaches a majority. Links between
    /// followers count too, because the leader may be the one that fails.
    func margin(majority: Int) -> Int {
        guard !broken.isEmpty, replicas.count >= majority else { return replicas.count - majority }
        // The setting allows nine replicas, so every set of survivors can be tried.
        var (outcomes, margin): (Set<Set<String>>, Int) = ([replicas], -1)
        while outcomes.allSatisfy({ canElect($0, majority: majority) }) {
            outcomes = Set(outcomes.flatMap { survivors in survivors.map { survivors.subtracting([$0]) } })
            margin += 1
        }
        return margin
    }

    func canElect(without lost: [String], majority: Int) -> Bool {
        canElect(replicas.subtracting(lost), majority: majority)
    }

    private func canElect(_ survivors: Set<String>, majority: Int) -> Bool {
        survivors.contains { candidate in
            survivors.count - broken.count { $0.contains(candidate) && survivors.isSuperset(of: $0) } >= majority
        }
    }
}

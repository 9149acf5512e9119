// SPDX-License-Identifier: Apache-2.0
import SynclineEngine
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineSimFiles
import SynclineTelemetry
import SynclineWire

/// Disks that lose what they had synced.
extension Simulation {
    /// How many more nodes may be lost for good.
    private var expendable: Int {
        hasFinalLevel && !nodes.contains(where: \.hasForgotten) ? (nodes.count - 1) / 2 - nemesis.lost : 0
    }

    /// Whether no feature level is still waiting for all founders.
    var hasFinalLevel: Bool { committedMap?.level == ClusterMap.newestLevel }

    func damageDisk(shortening: Bool) -> Bool {
        let node = nodes.first(where: { $0.isDamaged && $0.isUp }) ?? anyNode()
        node.disk.readOn()
        let snapshots = (0..<swarm.shards).flatMap { node.disk.paths(in: "snapshots/\($0)") }
        let suffix = draw([".log", ".log", ".snap", ".bodies", ".bodies"]) ?? ""
        guard node.isUp, node.isDamaged || expendable > 0, let end = node.disk.end,
            let path = draw(
                (node.disk.paths(in: "wal") + snapshots).filter {
                    $0.hasSuffix(suffix) && !node.disk.files.isDamaged($0)
                }
            )
        else { return false }
        if !node.isDamaged { nemesis.lost += 1 }
        node.isDamaged = true
        if shortening { killForAWhile(node) } else { node.rottenFiles.append(path) }
        // What was synced in the last second before a power cut cannot be told from a torn write.
        node.disk.files.writeBack(SimDisk.directory + "/inventory")
        node.disk.files.damage(path) { bytes in
            let place = Int(diskRandom.below(UInt64(path == end.path ? end.offset : bytes.count)))
            note(node.index, "has damage at byte \(place) of \(path)")
            if shortening { bytes.removeSubrange(place...) } else { bytes[place] ^= 1 << diskRandom.below(8) }
        }
        return true
    }

    private var isCalm: Bool {
        nodes.count > 2 && nemesis.activeCount == 0 && nemesis.lost == 0
            && nodes.allSatisfy {
                $0.condition == .running && $0.tripwire == nil
                    && now.since($0.process?.began ?? now) > .milliseconds(2_000)
            }
    }

    /// Such a restore loses confirmed writes, so the witnesses and their clients end with it. What is confirmed
    /// afterwards has to stay, which the application checks.
    func setBackAllDisks() -> Bool {
        guard expendable > 0, nemesis.lost == 0, !swarm.hasRedis, now.since(.zero) > swarm.chaos / 4 else {
            return false
        }
        endAllFaults()
        for node in nodes { restart(node) }
        nemesis.quietUntil = now + .milliseconds(6_000)
        after(.milliseconds(2_500)) { [unowned self] in if isCalm { restoreSnapshots() } }
        return true
    }

    private func restoreSnapshots() {
        nemesis.quietUntil = WorldTime(nanoseconds: .max)
        for node in nodes {
            let wait = nemesis.random.interval(from: .zero, to: .milliseconds(3_000))
            after(wait) { [unowned self] in
                let image = node.disk.afterPowerCut(drawTear(), &diskRandom)
                after(.milliseconds(3_000) - wait) { [unowned self] in
                    isWitnessed = false
                    kill(node, by: .powerCut(.everything))
                    node.disk = image
                    node.diskGeneration += 1
                    application?.beginAnew()
                    // The others often go on without a node that comes late.
                    let delay = nemesis.random.interval(from: .milliseconds(20), to: .milliseconds(6_000))
                    queue.schedule(.restart(node: node.index), at: now + delay)
                }
            }
        }
    }

    /// First remembers a disk, later puts it back. Raft cannot survive any lost promise, so it is done to a node
    /// whose entries all others have too, and nothing else happens until it has caught up again: then it must do no
    /// harm.
    func setBackDisk() -> Bool {
        guard expendable > 0, isCalm
        else { return false }
        guard let image = nemesis.diskImage else {
            let node = nodes[Int(nemesis.random.below(UInt64(nodes.count)))]
            nemesis.diskImage = (node.index, node.disk.afterPowerCut(drawTear(), &diskRandom), now)
            return false
        }
        let node = nodes[image.node]
        guard now.since(image.taken) > .milliseconds(1_500), othersHaveEverything(but: node) else { return false }
        kill(node)
        node.disk = image.disk
        node.disk.files.fill(leaving: nil)
        node.diskGeneration += 1
        probes.hit(.oldDiskRestored)
        nemesis.diskImage = nil
        nemesis.quietUntil = now + .milliseconds(6_000)
        queue.schedule(.restart(node: node.index), at: now + .milliseconds(50))
        return true
    }

    private func othersHaveEverything(but node: SimNode) -> Bool {
        for (shard, witness) in checkers.witnesses.enumerated() {
            guard !node.leads(shard), let term = witness.term(at: witness.last) else { return false }
            // A confirmation that is still on its way will count towards a commit.
            let confirmed = node.confirmed[shard]?.index ?? .zero
            for other in nodes where other !== node {
                let log = other.disk.durable[shard]
                guard log.contains(witness.last, term), log.last >= confirmed else { return false }
            }
        }
        return true
    }

    /// The log stays about as short as the snapshots, or as eight segments. It grows on while a snapshot is written.
    func checkLogLength(of process: SimProcess) {
        let stateBytes = process.node.replicas.reduce(0) { $0 + ($1?.replica.raft.snapshotStateBytes ?? 0) }
        let segments = Int(process.engine?.context.metrics.wal.segments.value ?? 0)
        violations.expect(
            segments <= 2 * max(8, stateBytes / swarm.segmentBytes),
            .logLength,
            "node \(process.node.index) keeps \(segments) segments for a state of \(stateBytes) bytes"
        )
    }
}

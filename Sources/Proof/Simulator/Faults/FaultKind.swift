// SPDX-License-Identifier: Apache-2.0

/// What the nemesis can do to the world.
package enum FaultKind: Int, Sendable, CaseIterable {
    /// The nodes fall into two groups that do not hear each other.
    case partition
    case isolateNode
    case isolateLeader
    /// One node is heard but hears nobody, or the reverse.
    case oneWay
    /// A–B–C: two nodes lose each other and both keep a third (partial partition).
    case bridge
    /// A link breaks and heals again and again.
    case flapping
    case loss
    case delay
    case duplication
    case reordering
    /// Connections are reset; frames on the way are lost.
    case connectionReset
    /// Links are stopped one after the other and released in another order.
    case swizzle
    /// The process is killed; what it has written survives in the page cache.
    case kill
    case killLeader
    /// The machine loses power: what was not synced is lost or torn.
    case powerCut
    case clusterPowerCut
    /// Bits flip in what was not synced when the power went.
    case tornWrite
    /// A bit flips in a file of a minority, which has to repair it or refuse to start.
    case damage
    case pause
    case pauseLeader
    case slowDisk
    case fullDisk
    case clockDrift
    case transferLeadership
    case clientPause
    /// A node comes back with an older image of its disk.
    case oldDisk
    /// A synced file loses its end while the node is down.
    case shortFile
    /// One write, sync or change of a name fails.
    case diskError
    /// All disks are slow, but fast enough to serve.
    case slowDisks
    /// One node is far away from the others.
    case slowLinks
    /// One node's links carry few bytes.
    case narrowLinks
    case drain
    case fullMemory
    /// The host pauses a leader's virtual machine, and the machine's clock leaves the pause out.
    case hostPause
    /// A node comes back with an empty disk as the member that it was.
    case forgetLog
    /// A replica finds damage that cannot be mended, and halts.
    case haltReplica
    /// One node's wall clock is set to a wrong time for good.
    case wrongWallClock
    /// The link between two nodes is down for long, in one direction or in both.
    case oneLink
    /// A disk stays very slow for long.
    case failingDisk
    /// A node's disk is copied, and the copy may be booted later.
    case copyDisk
    /// All machines boot with wall clocks that are a month behind, and later with right ones.
    case clocksBehind
    /// All machines are restored from snapshots of their volumes, which were taken seconds apart while they ran.
    case allDisksGoBack
    /// A node's connections are closed and stay so, while it runs on and serves its clients.
    case closedLinks
    case redisDown
    /// One node alone does not reach Redis.
    case redisCutOff
    case redisEvicts
    /// Redis comes back without its data.
    case redisEmptied

    /// A node with an empty directory asks to be let in.
    case joinNode
    /// An operator asks a node to leave, and sometimes calls it back.
    case leaveNode
    /// A node dies for good, and an operator removes it or the driver replaces it.
    case removeNode
    /// A node comes back with its old name and an empty disk.
    case wipeNode
    case changeAddress
    /// An operator moves a replica, and sometimes moves it back.
    case moveShard
    /// An operator changes the number of replicas.
    case changeReplicas
    /// The system shard's leader is killed.
    case killDriver
    /// The first of three faults that lie in wait for a change of members.
    case killLearner
    case killInJoint
    /// A voter that is to go is cut off while the membership is joint.
    case isolateOutgoing
    /// A node fails to store its maps, and then comes back with an older one.
    case oldMap
    case upgradeNode
    /// All nodes of a zone are killed at once, and come back seconds later.
    case loseZone
    /// A node comes back in another zone.
    case changeZone

    package var name: String { "\(self)" }

    /// What the default mix draws from. Damage and old disks cost a node for good and have scenarios of their own,
    /// but a few seeds of the mix have them too.
    static let mix: [FaultKind] = allCases.filter { $0.rawValue < hostPause.rawValue }
    /// The faults that can last while a majority stays healthy.
    static let lasting: [FaultKind] = [
        .slowDisk, .slowDisks, .slowLinks, .narrowLinks, .oneWay, .bridge, .drain, .fullDisk, .fullMemory, .killLeader,
        .pauseLeader,
    ]

    static let trouble = lasting + [.damage, .shortFile, .oldDisk, .allDisksGoBack, .diskError, .clocksBehind]

    /// The faults that need a cluster whose members can change, but no zones.
    static let changes: [FaultKind] = allCases.filter {
        (joinNode.rawValue...upgradeNode.rawValue).contains($0.rawValue)
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The flushes of several shards that are under way. Their node takes three steps, each in all shards:
///
/// 1. The shards end what is prepared and prepare nothing more, so that none waits for a decider that is closed.
/// 2. Each is emptied, and from then on *closed*: the requests for its keys wait.
/// 3. They open. So nobody has seen an emptied shard while another had its keys.
///
/// A pause is not logged, and lapses if its node says no more.
struct FlushPauses: Sendable {
    private enum Stage { case begun, closed, over }

    private var pauses = OrderedMap<UInt64, (stage: Stage, until: Instant)>()
    private(set) var refusesPrepares = false
    private(set) var isClosed = false

    /// A request that comes late does not begin a flush again.
    mutating func begin(_ flush: UInt64, until end: Instant) {
        pauses[flush] = (pauses[flush]?.stage ?? .begun, end)
        sumUp()
    }

    mutating func close(until end: Instant) {
        for (flush, pause) in pauses where pause.stage != .over { pauses[flush] = (.closed, end) }
        sumUp()
    }

    mutating func end(_ flush: UInt64, until end: Instant) {
        pauses[flush] = (.over, end)
        sumUp()
    }

    mutating func expire(now: Instant) {
        for (flush, pause) in pauses where pause.until <= now { pauses[flush] = nil }
        sumUp()
    }

    private mutating func sumUp() {
        refusesPrepares = pauses.contains { $0.value.stage != .over }
        isClosed = pauses.contains { $0.value.stage == .closed } && !PlantedFlushBug.emptiedShardServes.isPlanted
    }
}

private enum PlantedFlushBug: String, Plantable {
    /// A shard serves its keys as soon as it has been emptied itself.
    case emptiedShardServes
}

// SPDX-License-Identifier: Apache-2.0
#if PLANTED_BUGS
    /// Only test builds have these mistakes about the cluster, and the simulator must find each of them.
    package enum PlantedClusterBug: String, Sendable {
        /// A node's replica takes the messages for any number.
        case numberIgnored
        /// A node deletes its replica as soon as it is no holder.
        case deletedBeforeSettled
        /// A map from before a replica began deletes it.
        case olderMapObeyed
        /// The planner relieves the node that has most replicas, so each plan changes the grounds of the next.
        case plannerByLoad
        /// A node is removed from the map while it is in the cache's view.
        case removedWithLease
        /// A leader proposes the newest rules, whatever the programs of the other nodes understand.
        case earlyRules
        /// A leader serves under the rules of an older release until the upgrade is finished.
        case servesUnderOldRules
        /// A replica takes a snapshot under such rules.
        case snapshotUnderOldRules
        /// A new leader's cluster time begins at the last stamp in the log.
        case timeStandsStill
        /// SETs that share an entry are carried out without a look at the request table.
        case setsUnchecked
        /// The length of an outage is read from the new leader's wall clock alone.
        case oneWallClock
        /// A leader ignores what its predecessor had left of the sessions.
        case wholeTimeAgain
        /// The waiting receives of a dead node stay, and keep what they take.
        case waitsOutliveNode
        /// A leader hands its shard over before it has given back what a dead node's receives took.
        case orphansHandedOver
        /// A node goes on leading although it is cut off from a peer or far slower than the others.
        case leadsWhileHindered
        /// A node that knows the named node does not ask again when the view changes.
        case namedOnce
        /// A damaged replica never asks to be replaced.
        case haltedStays
        /// The driver plans as if no node had a zone.
        case zonesIgnored
        /// A goal exchanges several replicas of a shard, in an order that its leader chooses.
        case exchangesAtOnce
        /// The nodes of a lost zone are removed as soon as they hold nothing.
        case lostZoneRemoved
        /// The correction of wall clocks that had gone back counts as an outage.
        case stepBackForgotten
        /// A distant leader keeps its shards, although it cannot keep the lease of its cache.
        case leadsWithoutLease
        /// A replica reports the events of the entries that it replays.
        case oldEventsReported
    }
#endif

// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A home's entries on their way through the log. What comes within one turn is *gathered*, so that each kind shares an
/// entry. An entry that has its place in the log is remembered until it is applied, for the lines that wait for it.
///
/// The end of an epoch forgets the entries, but not their indexes, which only rise within a term. Nobody is granted
/// anything before the earlier epochs' entries have taken effect, or their changes would come unannounced.
struct ProposalQueue: Sendable {
    private(set) var sets: [PlainSet] = []
    private(set) var ownersData: [CacheKeyData] = []
    private(set) var removals: [CacheKeyVersion] = []
    private(set) var evictions: [CacheKeyVersion] = []
    /// What is in the log and not applied, by log index. Transactions and moves keep track of their own entries.
    private var placed = OrderedMap<UInt64, HomeProposal>()
    private var placedRemovals = 0
    private(set) var lastPlaced: UInt64 = 0
    private(set) var lastApplied: UInt64 = 0
    private var lastPrepare: UInt64 = 0

    var hasGathered: Bool { !sets.isEmpty || !ownersData.isEmpty || !removals.isEmpty || !evictions.isEmpty }
    /// The number of expired keys whose removal is under way.
    var removalCount: Int { placedRemovals + removals.count }
    /// No epoch begins meanwhile, because it would not know which keys are prepared.
    var hasUnappliedPrepare: Bool { lastApplied < lastPrepare }

    /// Whether no SET is gathered, and all that waits to be applied is write sets.
    var hasOnlyWriteSets: Bool {
        sets.isEmpty && placed.allSatisfy { if case .effects = $0.value.command { true } else { false } }
    }

    mutating func endEpoch() {
        sets = []
        ownersData = []
        removals = []
        evictions = []
        placed = OrderedMap()
        placedRemovals = 0
    }

    // MARK: Gathering

    @inline(__always) mutating func gather(_ set: PlainSet) { sets.append(set) }

    mutating func gather(eviction: CacheKeyVersion) { evictions.append(eviction) }

    /// Proposes a command of the home itself, at the end of the turn if it can share an entry.
    mutating func propose(_ command: CacheCommand, _ effects: inout HomeEffects) {
        switch command {
        case .persist(let entries): ownersData += entries
        case .expire(let entries): removals += entries
        case .evict(let entries): evictions += entries
        default: effects.proposals.append(HomeProposal(id: nil, floor: 0, command: command))
        }
    }

    mutating func proposeGathered(_ effects: inout HomeEffects) {
        Self.split(&sets, size: { $0.bytes }) {
            effects.proposals.append(HomeProposal(id: nil, floor: 0, command: .sets(SetList($0)), sets: $0))
        }
        Self.propose(&ownersData, as: CacheCommand.persist, &effects) {
            $0.key.bytes.count + ($0.data.value?.count ?? 0)
        }
        Self.propose(&removals, as: CacheCommand.expire, &effects) { $0.key.bytes.count }
        if !evictions.isEmpty {
            Self.propose(&evictions, as: CacheCommand.evict, &effects) { $0.key.bytes.count }
        }
    }

    private static func propose<Entry>(
        _ all: inout [Entry],
        as command: ([Entry]) -> CacheCommand,
        _ effects: inout HomeEffects,
        size: (Entry) -> Int
    ) {
        split(&all, size: size) { effects.proposals.append(HomeProposal(id: nil, floor: 0, command: command($0))) }
    }

    /// Empties the list into batches that fit into an entry each.
    private static func split<Entry>(_ all: inout [Entry], size: (Entry) -> Int, take: ([Entry]) -> Void) {
        var (start, bytes) = (0, 0)
        for place in all.indices {
            bytes += size(all[place])
            let isFull = bytes >= CacheCommand.maxBatchBytes || place + 1 - start == CacheCommand.maxBatch
            guard isFull || place == all.count - 1 else { continue }
            take(Array(all[start...place]))
            (start, bytes) = (place + 1, 0)
        }
        all = []
    }

    // MARK: The log

    mutating func notePlaced(_ proposal: HomeProposal, at index: UInt64) {
        lastPlaced = max(lastPlaced, index)
        switch proposal.command {
        case .commit(.prepare), .commit(.piece): return lastPrepare = index
        case .commit, .slot: return
        case .expire(let entries): placedRemovals += entries.count
        default: break
        }
        placed[index] = proposal
    }

    /// Returns the entry if lines of this epoch wait for it.
    mutating func takeApplied(_ index: UInt64) -> HomeProposal? {
        lastApplied = max(lastApplied, index)
        let proposal = placed.removeValue(forKey: index)
        if case .expire(let entries)? = proposal?.command {
            placedRemovals -= entries.count
            invariant(placedRemovals >= 0, "more removals were applied than placed")
        }
        return proposal
    }
}

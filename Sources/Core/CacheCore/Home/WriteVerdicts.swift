// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// What a home has said of a write that the log knows nothing of.
enum WriteVerdict: Sendable, Equatable {
    /// Nothing had to be changed.
    case unchanged(CacheAnswer, CacheVersion, earlier: [CacheOutcome])
    /// Nothing was done.
    case refused(HomeRefusal)
    /// The answer to a batch that has changed nothing, or nil if it was declined.
    case ran([UInt8]?)

    /// Answers that it stands for.
    var count: Int {
        switch self {
        case .unchanged(_, _, let earlier): 1 + earlier.count
        case .refused: 1
        case .ran(let answer): 1 + (answer?.count ?? 0) >> 10
        }
    }
}

/// The verdicts of one epoch, which its senders may not have got yet: a repetition that was under way when the first
/// answer was given must not be carried out after all. Writes that were logged are in the shard's request table.
struct WriteVerdicts: Sendable {
    enum Lookup: Equatable {
        case new
        case given(WriteVerdict)
        /// Its sender has had the answer: only a repetition that travelled slowly can still ask.
        case forgotten
    }

    struct Origin: Sendable {
        var member: CacheMember
        var floor: UInt64 = 0
        var verdicts = OrderedMap<UInt64, WriteVerdict>()
    }

    private(set) var origins = OrderedMap<UInt64, Origin>()
    /// Answers.
    private(set) var count = 0
    let limit: Int

    init(limit: Int) { self.limit = limit }

    var isFull: Bool { count >= limit }

    /// Also notes how far the sender has got its answers.
    mutating func lookup(_ id: RequestID, floor: UInt64, from member: CacheMember) -> Lookup {
        var dropped = 0
        let found = origins.modify(id.origin) { origin -> Lookup in
            origin.member = member
            if floor > origin.floor {
                origin.floor = floor
                while let (number, verdict) = origin.verdicts.first, number < floor {
                    dropped += verdict.count
                    origin.verdicts[number] = nil
                }
            }
            if let verdict = origin.verdicts[id.number] { return .given(verdict) }
            return id.number < origin.floor ? .forgotten : .new
        }
        guard let found else {
            origins[id.origin] = Origin(member: member)
            return lookup(id, floor: floor, from: member)
        }
        count -= dropped
        return found
    }

    /// - Precondition: there is room.
    mutating func note(_ id: RequestID, _ verdict: WriteVerdict) {
        invariant(!isFull, "a verdict was given without room to remember it")
        let added = origins.modify(id.origin) { origin in
            defer { origin.verdicts[id.number] = verdict }
            return verdict.count - (origin.verdicts[id.number]?.count ?? 0)
        }
        count += added ?? 0
    }

    /// Who is no member can ask for nothing any more in this epoch.
    mutating func forget(allBut isKept: (CacheMember) -> Bool) {
        for id in origins.keys {
            guard let origin = origins[id], !isKept(origin.member) else { continue }
            for (_, verdict) in origin.verdicts { count -= verdict.count }
            origins[id] = nil
        }
    }
}

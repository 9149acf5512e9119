// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclinePrimitives
import SynclineRaftCore

/// The home of the shard's lines while this replica leads.
extension Replica {
    /// It is mutating only so that the replica is not copied.
    mutating func homeContext(_ now: Instant) -> HomeContext {
        HomeContext(
            store: state.cache.store,
            transactions: state.cache.transactions,
            now: now,
            stamp: clock.stamp(at: now),
            dateOrigin: state.cache.dateOrigin,
            maxBytes: configuration.maxCacheBytes,
            room: storeRoom,
            awaitsDisk: awaitsDiskUntil != nil,
            maxDirtyBytes: configuration.maxDirtyCacheBytes,
            hasPeers: !raft.isOnlyVoter,
            index: state.cache.version(at: state.applied).index,
            nextIndex: state.cache.version(at: raft.lastIndex.next).index,
            takesWriteSets: logsEffects()
        )
    }

    /// Returns the shard's figures for its node's census. It is mutating only so that the replica is not copied.
    package mutating func storeFigures() -> (report: StoreReport, admittedBytes: Int, hasState: Bool) {
        let report = leadership.home.report(of: state.cache, in: shard, at: state.applied.rawValue)
        return (report, leadership.home.admittedBytes(), hasState)
    }

    package mutating func waitsForRoom() -> Bool { leadership.home.waitsForRoom() }

    mutating func cache(_ input: CacheInput, _ now: Instant, _ effects: inout ReplicaEffects) {
        switch input {
        case .membership(let view, let own, let leaseEnd):
            leadership.home.membership(view, own: own, leaseEnd: leaseEnd, now: now, into: &leadership.homeEffects)
            guard fitness.lacksLease != (own == nil) else { break }
            fitness.lacksLease = own == nil
            tellFitness(now, &effects)
        case .request(let from, let epoch, let request):
            guard epoch == leadership.home.epoch else { return }
            if case .sets(let sets) = request, sets.contains(where: { state.requests.lookup($0.id) != .new }) {
                for set in sets { cache(.request(from: from, epoch, set.request), now, &effects) }
                return
            }
            if case .write(let key, let write) = request {
                switch state.requests.lookup(write.id) {
                case .new: break
                case _ where PlantedSlotBug.movedBeforeRepetition.isPlanted && !state.cache.serves(key): break
                case .waiting, .forgotten: return
                case .done(.cache(let response)):
                    leadership.home.replay(from, key, write, response, into: &leadership.homeEffects)
                    return emitHome(now, &effects)
                case .done: return
                }
            }
            if case .subscribe = request, let position = state.logPosition { leadership.home.note(position) }
            if case .batch(let batch) = request, !isNew(batch, from: from) { return emitHome(now, &effects) }
            leadership.home.receive(from, request, homeContext(now), into: &leadership.homeEffects)
        case .filled(let key, let number, let current):
            leadership.home.filled(key, number: number, current, homeContext(now), into: &leadership.homeEffects)
        case .room: leadership.home.watchRoom(homeContext(now), into: &leadership.homeEffects)
        case .backingStore(let input):
            guard isLeading else { return }
            backingStore(input, now, &effects)
        case .outgoing(let shard, let request, let reply):
            resolve(now, &effects) { resolver, _, wanted in
                resolver.answered(shard, request, reply, now: now, into: &wanted)
            }
        case .slotAnswer(let number, let answer):
            leadership.home.mover.answered(slotRequest: number, with: answer, now: now, into: &leadership.homeEffects)
        }
        emitHome(now, &effects)
    }

    /// On each tick of a leader.
    mutating func keepCacheTime(_ now: Instant, _ effects: inout ReplicaEffects) {
        if leadership.home.wantsConfirmation(now: now), !leadership.isConfirmingHome {
            leadership.isConfirmingHome = true
            read(.confirmHome(leadership.home.ticket), .readIndex, now, &effects)
        }
        leadership.home.tick(homeContext(now), into: &leadership.homeEffects)
        leadership.drafts.expire(now: now)
        if !leadership.clearCallers.isEmpty { beginClearing(now, &effects) }
        answerStoreWaiters(now, &effects)
        keepCommitTime(now, &effects)
        emitHome(now, &effects)
        moveSlot(now, &effects)
        removeMembers(now, &effects)
    }

    mutating func homeIsConfirmed(_ ticket: HomeTicket, _ now: Instant, _ effects: inout ReplicaEffects) {
        leadership.isConfirmingHome = false
        leadership.home.confirmed(ticket, homeContext(now), into: &leadership.homeEffects)
        emitHome(now, &effects)
    }

    /// What applying one command brought about, for a leader.
    mutating func observeCache(_ now: Instant, _ effects: inout ReplicaEffects) {
        if let view = shardEffects.cache.view {
            leadership.cacheTimekeeper.observe(view, now: now)
            effects.cacheView = view
        }
        if !shardEffects.cache.copiedChanges.isEmpty { leadership.home.mover.note(shardEffects.cache.copiedChanges) }
        guard !shardEffects.cache.isEmpty else { return }
        if shardEffects.cache.hasMovedSlot { followSlots(now, &effects) }
        for (key, expiresAt) in shardEffects.cache.expiries {
            leadership.home.noteExpiry(key, expiresAt, homeContext(now))
        }
        if !shardEffects.cache.changed.isEmpty {
            leadership.home.noteChanges(shardEffects.cache.changed, into: &leadership.homeEffects)
        }
        for (index, response) in shardEffects.cache.responses {
            leadership.home.applied(index, response, homeContext(now), into: &leadership.homeEffects)
        }
        if let id = shardEffects.cache.commit {
            resolve(now, &effects) { $0.observe(id, $1, now: now, into: &$2) }
            answerListings(now, &effects)
        }
        effects.dirtyKeys += shardEffects.cache.dirty
        emitHome(now, &effects)
    }

    /// Carries out what the home wants; a proposal that is not taken may make it want more.
    mutating func emitHome(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard !leadership.homeEffects.isEmpty else { return }
        var placed = 0
        while placed < leadership.homeEffects.proposals.count {
            placed += 1
            place(leadership.homeEffects.proposals[placed - 1], now, &effects)
        }
        for (member, notice) in leadership.homeEffects.send {
            effects.cacheNotices.append(CacheNoticeEnvelope(to: member, epoch: leadership.home.epoch, notice: notice))
        }
        for member in leadership.homeEffects.suspects { effects.suspects.append(member) }
        for (key, number) in leadership.homeEffects.fills {
            effects.cacheFills.append(CacheFill(key: key, number: number, epoch: leadership.home.epoch))
        }
        for (id, answer) in leadership.homeEffects.answers { answerCommit(id, answer, &effects) }
        effects.slotRequests.take(from: &leadership.homeEffects.slotRequests)
        if leadership.homeEffects.wantsCallsAgain { leadership.transactionCallers.epoch = .none }
        let resumed = exchange(&leadership.homeEffects.resumed, with: [])
        leadership.homeEffects.removeAll()
        for (from, request) in resumed { cache(.request(from: from, leadership.home.epoch, request), now, &effects) }
    }

    /// A successor has the whole log, and may begin once the subscribers have heard of all changes in it.
    mutating func finishFeeds(_ now: Instant, _ effects: inout ReplicaEffects) {
        if isLeading, state.logPosition != nil {
            let applied = state.applied == raft.lastIndex ? state.applied.rawValue : nil
            // A leader in trouble goes at once. Only one that is stopping is unable as a whole.
            let isPlanned = raft.reluctance <= .asked || fitness.hindrance == .unable
            guard leadership.home.endFeeds(at: applied, into: &leadership.homeEffects) || !isPlanned else { return }
            emitHome(now, &effects)
        }
        drive(.successorMayBegin, now, &effects)
    }

    /// At the end of a turn.
    mutating func proposeGathered(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard leadership.home.hasGathered else { return }
        leadership.home.proposeGathered(into: &leadership.homeEffects)
        emitHome(now, &effects)
    }

    private mutating func place(_ proposal: HomeProposal, _ now: Instant, _ effects: inout ReplicaEffects) {
        guard !leadership.home.defers(proposal) else { return }
        var index: LogIndex?
        var refusal: String?
        if let shortage, awaitsDiskUntil == nil, refuses(.cache(proposal.command), for: shortage) {
            refusal = Self.refusal(for: shortage)
        } else {
            let envelope = CommandEnvelope(
                stamp: clock.stamp(at: now),
                request: proposal.id ?? .internal,
                acknowledgedBelow: proposal.floor,
                acknowledged: proposal.acknowledged,
                command: .cache(proposal.command)
            )
            // Other commands are decoded again when they are applied, because their values may have spare room.
            let result =
                switch proposal.command {
                case .sets, .effects: append(envelope, now, &effects)
                default: append(envelope.encoded(), now, &effects)
                }
            switch result {
            case .appended(let place, _): index = place
            case .notLeader: break
            case .busy: refusal = Self.crowded
            }
        }
        leadership.home.placed(
            proposal,
            at: index?.rawValue,
            refusal: refusal.map { .busy(reason: $0) },
            homeContext(now),
            into: &leadership.homeEffects
        )
    }

    // MARK: Queries

    /// Answers the queries that need no confirmed leadership.
    mutating func inquire(
        _ query: CacheQuery,
        _ routed: RoutedRequest,
        from: NodeID,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) {
        let id = routed.id
        switch query {
        case .suspect(let member):
            leadership.cacheTimekeeper.suspect(member)
            reply(.answer(.cache(.done)), id, to: from, &effects)
        case .removeAll(let databases):
            let proposal = HomeProposal.clearing(
                databases,
                id: id,
                floor: routed.acknowledgedBelow,
                acknowledged: routed.acknowledged
            )
            leadership.clearCallers[id] = ClearCaller(wish: .entry(proposal), node: from, heardAt: now)
            beginClearing(now, &effects)
        case .beginFlush(let flush):
            leadership.clearCallers[id] = ClearCaller(wish: .beginning(flush: flush), node: from, heardAt: now)
        case .endFlush(let flush):
            leadership.home.endFlush(flush, homeContext(now), into: &leadership.homeEffects)
            emitHome(now, &effects)
            reply(.answer(.cache(.done)), id, to: from, &effects)
        case .consult(_, isBehind: false): answerAtOnce(query, id, from: from, now, &effects)
        case .peek(let keys, let maxBytes):
            var room = min(Int(clamping: maxBytes), EntrySize.piece.bytes)
            let values = keys.map { room < 0 ? nil : peek($0, now: now)?.fitting(&room) }
            reply(.answer(.cache(.peeked(values))), id, to: from, &effects)
        case .take: invariantFailure("a change was taken for a read")
        // In the order in which they came: a lease that is asked for before is not granted after.
        case .lease, .leave, .naming, .count, .scan, .stored, .consult, .mayTake:
            if case .lease(let member, let choice) = query { record(choice, of: member, now, &effects) }
            read(.request(.cache(query), id, from: from), .readIndex, now, &effects)
        }
    }

    /// Leadership was confirmed after the query came.
    mutating func answer(
        _ query: CacheQuery,
        _ id: RequestID,
        from: NodeID,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) {
        switch query {
        case .count, .scan: if awaitTransactions(query, id, from: from, now, &effects) { return }
        case .lease, .leave, .naming, .stored, .suspect, .removeAll, .beginFlush, .endFlush, .peek, .consult, .mayTake,
            .take:
            break
        }
        answerAtOnce(query, id, from: from, now, &effects)
    }

    private mutating func naming(
        for member: CacheMember,
        isCandidate: Bool,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) -> CacheInformation {
        if state.cache.view.contains(member), state.cache.naming.candidates.contains(member) != isCandidate {
            proposeInternal(.cache(.stand(member, isCandidate: isCandidate)), now, &effects)
        }
        return .naming(state.cache.naming, version: isPlanted("namedOnce") ? .max : state.cache.view.version)
    }

    mutating func answerAtOnce(
        _ query: CacheQuery,
        _ id: RequestID,
        from: NodeID,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) {
        switch query {
        case .lease(let member, let choice):
            let verdict = renewLease(of: member, choice: choice, now, &effects)
            reply(.answer(.cache(.lease(verdict, state.cache.view))), id, to: from, &effects)
        case .naming(let member, let isCandidate):
            reply(.answer(.cache(naming(for: member, isCandidate: isCandidate, now, &effects))), id, to: from, &effects)
        case .leave(let member):
            // A node speaks for itself alone.
            if member.node == from { leadership.cacheTimekeeper.giveBack(member, now: now) }
            removeMembers(now, &effects)
            reply(.answer(.cache(.done)), id, to: from, &effects)
        case .count(let database) where state.cache.store.isWrittenBack:
            effects.backingStoreWalks.append(BackingStoreWalk(id: id, node: from, kind: .count, database: database))
        case .count(let database):
            let figures = KeyFigures(state.cache.store.figures(of: database), stamp: cacheStamp(now))
            let tally = state.cache.tally(of: database) ?? ShardTally(keys: figures.count)
            reply(.answer(.cache(.figures(figures, tally))), id, to: from, &effects)
        case .scan(let cursor, let count, let database, _, _)
        where cursor >= CacheQuery.backingStoreCursor && state.cache.store.isWrittenBack:
            let kind = BackingStoreWalk.Kind.scan(cursor: cursor - CacheQuery.backingStoreCursor, count: Int(count))
            effects.backingStoreWalks.append(BackingStoreWalk(id: id, node: from, kind: kind, database: database))
        case .consult(let question, _):
            reply(.answer(.cache(.consulted(consult(question, now: now)))), id, to: from, &effects)
        case .stored(let key, let version): awaitStore(StoreWaiter(id, from, key, version, since: now), &effects)
        case .scan(let cursor, let count, let database, let type, let slot):
            let page = scan(slot ?? Int(shard.rawValue), from: cursor, count: Int(count), database, only: type, now)
            reply(page, id, to: from, &effects)
        case .mayTake(let slot): reply(.answer(.cache(.slot(readiness(for: slot, now)))), id, to: from, &effects)
        case .suspect, .removeAll, .beginFlush, .endFlush, .peek, .take: break
        }
    }
}

/// What a replica is told of the cache.
package enum CacheInput: Sendable {
    /// What the node knows of who holds lines, and of its own lease.
    case membership(CacheView, own: CacheMember?, leaseEnd: Instant)
    case request(from: CacheMember, CacheEpoch, HomeRequest)
    /// From the backing store; nil: it cannot be reached.
    case filled(CacheKey, number: UInt64, CacheCurrent?)
    case backingStore(BackingStoreInput)
    /// `Replica.storeRoom` may give the home something to do.
    case room
    /// The reply to one of `ReplicaEffects.transactionRequests`.
    indirect case outgoing(ShardID, TransactionRequest, TransactionReply)
    /// The answer to one of `ReplicaEffects.slotRequests`, or nil if none has come.
    case slotAnswer(number: UInt64, SlotAnswer?)
}

package struct CacheNoticeEnvelope: Sendable, Equatable {
    package var to: CacheMember
    package var epoch: CacheEpoch
    package var notice: CacheNotice

    package init(to: CacheMember, epoch: CacheEpoch, notice: CacheNotice) {
        self.to = to
        self.epoch = epoch
        self.notice = notice
    }
}

package struct CacheFill: Sendable, Equatable {
    package var key: CacheKey
    package var number: UInt64
    /// Of the home that asked: numbers begin anew with each.
    package var epoch: CacheEpoch
}

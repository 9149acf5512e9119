// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Applies the entries of transactions. The home sees to it that nothing else changes a key while it is prepared.
extension CacheState {
    mutating func apply(
        _ command: TransactionCommand,
        _ version: CacheVersion,
        _ stamp: UInt64,
        _ effects: inout CacheEffects
    ) -> CacheResponse {
        transactions.markUsed()
        // Somebody may have subscribed by the time that a prepared change takes effect.
        let wantsCauses = if case .prepare = command { true } else { effects.wantsChanges }
        var run = StepEvaluation(version, now: stamp, origin: dateOrigin, wantsCauses: wantsCauses)
        switch command {
        case .commit(let part):
            if let failure = evaluate(part, &run, stamp) { return .commit(failure) }
            let isRemembered = run.changes.count > 1 && history?.wantsLocalRecords == true
            if isRemembered { remember(nil, with: [], run.changes) }
            make(run.changes, giving: run.events, version, isRemembered: isRemembered, &effects)
        case .prepare(let id, let decider, let part):
            if let failure = evaluate(part, &run, stamp) { return .commit(failure) }
            transactions.tables.prepared[id] = PreparedTransaction(decider: decider, pieces: [reserve(&run, version)])
            effects.commit = id
        case .piece(let id, let piece, let part):
            let answer = prepare(piece, of: id, part, version, stamp)
            if case .done = answer { effects.commit = id }
            return .commit(answer)
        case .decide(let id, let others, let part):
            guard !transactions.isBarred(id) || leavesOut(.lateDecision) else { return .commit(.abandoned) }
            if let failure = evaluate(part, &run, stamp) { return .commit(failure) }
            remember(id, with: others, run.changes)
            make(run.changes, giving: run.events, version, isRemembered: true, &effects)
            transactions.tables.decided[id] = others
            effects.commit = id
        case .finish(let id, let isCommitted):
            finish(id, isCommitted: isCommitted, &effects)
            effects.commit = id
            return .finished(id)
        case .abandon(let id):
            guard !transactions.isDecided(id) else { return .commit(.committed) }
            transactions.bar(id, stamp: stamp)
            return .commit(.abandoned)
        case .forget(let ids):
            for id in ids { transactions.tables.decided[id] = nil }
            return .done
        case .refuse(let refusal): return .commit(refusal.map { .refused($0) } ?? .crowded)
        case .redirect(let place): return .commit(.moved(place))
        }
        return .commit(.done(run.outcomes))
    }

    /// - Parameter events: Without them, each change gives what its effect shows.
    private mutating func make(
        _ changes: [KeyChange],
        giving events: [ChangedKey]?,
        _ version: CacheVersion,
        isRemembered: Bool,
        _ effects: inout CacheEffects
    ) {
        let isWanted = effects.wantsChanges
        if isWanted, let events {
            effects.changed += events
            effects.wantsChanges = false
        }
        for one in changes { change(one.effect, one.key, version, &effects, isRemembered: isRemembered) }
        effects.wantsChanges = isWanted
    }

    private mutating func prepare(
        _ piece: TransactionPiece,
        of id: TransactionID,
        _ part: TransactionPart,
        _ version: CacheVersion,
        _ stamp: UInt64
    ) -> TransactionAnswer {
        let progress = transactions.tables.prepared[id]?.progress ?? PreparedTransaction.Progress(stamp: stamp)
        // The earlier pieces may have been dropped while this one was on its way.
        guard transactions.tables.prepared[id]?.awaits(piece) ?? (piece.number == 0),
            let first = part.steps.first?.key, transactions.tables.prepared[id]?.lastChange?.key ?? first <= first
        else { return .abandoned }
        var run = StepEvaluation(version, now: progress.stamp, origin: dateOrigin, wantsCauses: true)
        let begun = leavesOut(.pieceBeginsAnew) ? nil : transactions.tables.prepared[id]?.value(of: first, in: store)
        if let failure = evaluate(part, &run, stamp, firstValue: begun) { return failure }
        var prepared =
            transactions.tables.prepared.removeValue(forKey: id)
            ?? PreparedTransaction(decider: piece.decider, progress: progress)
        prepared.append(reserve(&run, version), isLast: piece.isLast)
        transactions.tables.prepared[id] = prepared
        var outcomes = run.outcomes
        // What earlier pieces have changed gets this version too, even if this one has changed nothing more.
        if begun != nil { outcomes[0].version = version }
        return .done(outcomes)
    }

    private mutating func reserve(_ run: inout StepEvaluation, _ version: CacheVersion) -> PreparedTransaction.Piece {
        transactions.tables.growth += run.growth
        return PreparedTransaction.Piece(version: version, changes: run.changes, growth: run.growth, events: run.events)
    }

    private mutating func finish(_ id: TransactionID, isCommitted: Bool, _ effects: inout CacheEffects) {
        guard var prepared = transactions.tables.prepared.removeValue(forKey: id) else { return }
        let piece = prepared.pieces.removeFirst()
        transactions.tables.growth -= piece.growth
        // Only a backup without a quorum can have the decision and lack a piece.
        let counts = prepared.progress.map { $0.outcome ?? (isCommitted && $0.isWhole) } ?? isCommitted
        if counts, prepared.progress?.outcome == nil, piece.version.index > history?.start ?? 0 {
            remember(id, with: [prepared.decider], prepared.progress == nil ? piece.changes : [])
            // A history has no room for what a large transaction replaces.
            if prepared.progress != nil { forgetHistory() }
        }
        if counts { make(piece.changes, giving: piece.events, piece.version, isRemembered: true, &effects) }
        // It has all edits of its keys, which may be a million.
        if prepared.progress != nil { effects.discarded.append(piece) }
        prepared.progress?.outcome = counts
        if !prepared.pieces.isEmpty, !leavesOut(.laterPiecesLost) { transactions.tables.prepared[id] = prepared }
    }

    /// Returns why the part fails, or nil if `run` has what it comes to.
    /// - Parameter firstValue: What earlier pieces have made of the first key.
    private func evaluate(
        _ part: TransactionPart,
        _ run: inout StepEvaluation,
        _ stamp: UInt64,
        firstValue: CacheCurrent? = nil
    ) -> TransactionAnswer? {
        var firstValue = firstValue
        var bases = part.bases[...]
        run.reserve(steps: part.steps.count)
        for var step in part.steps {
            let base = bases.first?.key == step.key ? bases.removeFirst().data : nil
            if leavesOut(.conditionsIgnored) { step.condition = .always }
            let value = firstValue.take() ?? current(step.key) ?? current(step.key, found: base, stamp: stamp)
            if let failure = run.carryOut(step, on: value) { return failure }
        }
        return abortsAtLimits && run.hasMetLimit ? .refused(.tooLarge) : nil
    }

    /// Must be called before the changes are made.
    mutating func remember(_ id: TransactionID?, with partners: [ShardID], _ changes: [KeyChange]) {
        guard history != nil else { return }
        let undo = changes.map { change in
            guard change.effect != .none else { return change }
            let before = store.get(change.key, hash: change.key.hash) ?? store.absent
            return KeyChange(
                key: change.key,
                effect: before.undoing(change.effect)
            )
        }
        history?.append(TransactionHistory.Record(id: id, partners: partners, undo: undo))
    }

    /// Must be called before each change of a key that may have a collection. Edits can be undone only if all later
    /// changes of their key are, so those get records too.
    mutating func leaveCollection(
        _ key: CacheKey,
        for effect: CacheEffect,
        isRemembered: Bool = false,
        _ effects: inout CacheEffects
    ) {
        guard effect.isChange, let old = store.get(key, hash: key.hash)?.collection else { return }
        if !isRemembered, history?.hasEdits(of: key) == true {
            remember(nil, with: [], [KeyChange(key: key, effect: effect)])
        }
        let kept = effect.relativeChange?.result?.bytes ?? 0
        if old.bytes - kept > Self.discardedBytes { effects.discarded.append(old) }
    }

    /// Redis may have later values than any replica, so nothing could be undone with it as the backing store.
    package mutating func beginHistory(after index: LogIndex, hasGap: Bool) {
        history = store.isWrittenBack ? nil : TransactionHistory(after: index.rawValue, hasGap: hasGap)
    }

    package mutating func forgetHistory() { history?.forgetAll() }

    package func encodeHistory(into writer: inout ByteWriter) { writer.put(history) }

    package mutating func decodeHistory(_ reader: inout ByteReader) throws(DecodingError) {
        history = try reader.read()
    }

    /// A backup shows all shards at one moment, so its open transactions end as they would after a crash of all nodes.
    /// Their keys must get versions above those that `restore` gives.
    mutating func restoreTransactions(at index: LogIndex) {
        for id in transactions.tables.prepared.keys {
            transactions.tables.prepared.modify(id) {
                for piece in $0.pieces.indices {
                    $0.pieces[piece].version = CacheVersion(index: index.rawValue, minor: 1)
                }
            }
        }
    }

    /// The ledger follows everything else in a snapshot, since older forms have none.
    package mutating func decodeTransactions(_ reader: inout ByteReader) throws(DecodingError) {
        transactions = try reader.read()
        for id in transactions.tables.prepared.keys {
            transactions.tables.prepared.modify(id) { [store] in $0.restoreResults(on: store) }
        }
    }

    package func leavesOut(_ rule: PlantedTransactionBug) -> Bool {
        #if PLANTED_BUGS
            plantedTransactionBug == rule
        #else
            false
        #endif
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// Keeps Redis' order among a connection's commands on keys. Nothing starts beside a command that is in flight, so
/// those that wait go together: writes as a batch, and reads as hits of lines that are fetched side by side.
extension RESPConnectionHandler {
    var pipelineOrder: PipelineOrder { services.configuration.pipelineOrder }

    /// Returns whether the command has to keep its place among those on other keys. Syncline's own options and the
    /// modes without a log ask for speed, and no transaction can stand in for them.
    func needsOrder(_ call: ParsedCommand) -> Bool {
        switch call.request {
        case _ where call.isOwn || call.request.hasWriteOptions: false
        case .write(_, .collection, _): true
        case .read(let key), .write(let key, _, _): cache?.isLogged(key) != false
        default: true
        }
    }

    /// Returns whether a command that has just been parsed is to wait for those that have come with it.
    func awaitsBatch(_ call: ParsedCommand, as id: CommandID) -> Bool {
        pipelineOrder != .relaxed && input.parser.bufferedBytes > 0
            && (id.has([.write, .runsScript]) || hasLostLine(call, in: replies.endNumber)) && suitsBatch(call)
    }

    private func suitsBatch(_ call: ParsedCommand) -> Bool {
        call.suitsPipeline && needsOrder(call) && (!call.request.isPop || cache?.hasOneLeader == true)
    }

    // MARK: Writes

    /// Returns the batch with which the waiting commands begin, if there is one. Nothing may be in flight.
    func nextBatch() -> CommandBatch? {
        let first = replies.firstWaitingNumber
        guard replies.waitingCount > 1, !replies.hasInFlight, !lacksDatabase else { return nil }
        if case .cache(let call, _) = replies[first].state, hasLostLine(call, in: first) {
            batches.rereadEnd = batches.prefetchedEnd
            batches.aloneEnd = first
        }
        guard first >= batches.aloneEnd, maySharePlace(of: replies[first].state, in: first) else { return nil }
        var batch = CommandBatch(expecting: replies.waitingCount)
        var number = first
        while number < replies.endNumber, add(number, to: &batch) { number += 1 }
        guard batch.close() else {
            batches.aloneEnd = number
            return nil
        }
        return batch
    }

    /// A hit needs no batch, and `CLIENT CACHING` speaks of one command alone.
    private func maySharePlace(of state: Slot.State, in slot: UInt64) -> Bool {
        switch state {
        case .cache(let call, _):
            if case .read(let key) = call.request, cache?.hasLine(of: key) == true { return false }
            return tracker?.isSpecial(slot) != true
        case .exec(let queued?), .planned(_, let queued): return tracker?.isSpecial(queued.slot) != true
        default: return false
        }
    }

    /// Returns false if the batch ends before this slot.
    private func add(_ number: UInt64, to batch: inout CommandBatch) -> Bool {
        let slot = replies[number]
        switch slot.state {
        case .answered: return true
        case .queued(let queued, let command, let request):
            replies.store(queued.check(slot.id, command, request, as: caller, in: database), for: number)
            return true
        case .cache(let call, _):
            guard suitsBatch(call), cache?.mayPerform(call.request) == true else { return false }
            let isWrite = mayWrite(call, as: slot.id)
            // NOLOOP could not tell the client's own write from a change of what the same commit has shown it.
            guard isWrite || tracker?.terms.isNoLoop != true else { return false }
            let needsBatch = isWrite || number < batches.rereadEnd
            return batch.add(.command(call, slot.id), in: number, bytes: slot.writtenBytes, needsBatch: needsBatch)
        case .exec(let queued?):
            guard queued.suitsBatch, !transaction.isWatching else { return false }
            let execution = Execution(of: queued, number: number, checks: [], database: database)
            execution.planAtOnce(queued, at: services)
            replies.setState(.planned(execution, queued), of: number)
            return add(number, to: &batch)
        case .planned(let execution, let queued):
            return execution.suitsBatch
                && batch.add(.exec(execution), in: number, bytes: queued.bytes, needsBatch: true)
        default: return false
        }
    }

    private func mayWrite(_ call: ParsedCommand, as id: CommandID) -> Bool {
        guard case .script(let script) = call.request else { return id.has(.write) }
        return scriptHost.flatMap { cache?.onlyReads(script, by: $0) } != true
    }

    /// Returns false if the batch has to wait for the commit window.
    func start(_ batch: CommandBatch) -> Bool {
        guard awaitWindow(bytes: batch.bytes), let last = batch.members.last?.slot else { return false }
        batches.isUnderWay = true
        batches.end = last + 1
        if let tracker {
            tracker.trackReads(batch.transaction.requests.flatMap(\.readKeys), slot: last, askedAt: .max)
        }
        perform(.transaction(batch.transaction), as: .exec, slot: last, askedAt: .max) { [self] result in
            batches.isUnderWay = false
            replies.dropTicket()
            settle(batch, result)
            if entry == nil { putBackPops() } else { goOnAfterAnswer() }
        }
        return true
    }

    private func settle(_ batch: CommandBatch, _ result: CacheResult) {
        var answered = 0
        switch result {
        case .transacted(let done):
            var start = 0
            for end in batch.transaction.commandEnds where end <= done.results.count {
                let one = batch.members[answered]
                if case .exec = one.member {
                    give(.transacted(done.part(start..<end)), to: one)
                } else {
                    give(done.results[start], to: one)
                }
                answered += 1
                start = end
            }
            cache?.count(hits: answered - 1)
        // One by one, each would wait for its own timeout.
        case .failed(let problem) where problem.isOutage:
            for one in batch.members { give(.failed(one.member.problem(sharing: problem)), to: one) }
            answered = batch.members.count
        // Nothing was done, perhaps because of one command, so each finds out by itself.
        default: batches.aloneEnd = batches.end
        }
        batches.end = answered == 0 ? 0 : batch.members[answered - 1].slot + 1
    }

    private func give(_ result: CacheResult, to one: CommandBatch.Entry) {
        let slot = one.slot
        switch one.member {
        case .command(let call, _):
            let reply = SlotReply(result, call.shape, to: call.request)
            if entry == nil, !replyMode.silences(slot), case .popped(_, let popped) = reply { pops.noteWritten(popped) }
            keep(reply, for: slot, to: .cache(call.request))
        case .exec(let execution):
            execution.outcome = result
            if entry == nil, !replyMode.silences(slot) { pops.noteWritten(result.poppedInTransaction) }
        }
    }

    // MARK: Reads

    /// Asks for the lines of the reads that wait first, so that each is a hit in its turn.
    func prefetchWaitingReads() {
        guard pipelineOrder != .relaxed, flights.hasOnlyReads, !lacksDatabase else { return }
        var number = max(batches.prefetchedEnd, replies.firstWaitingNumber)
        while number < replies.endNumber, case .cache(let call, _) = replies[number].state,
            case let keys = call.request.readKeys, !keys.isEmpty,
            batches.awaitedLines + keys.count <= CacheFlights.maxKeys
        {
            for key in keys { prefetch(key) }
            number += 1
        }
        batches.prefetchedEnd = number
    }

    /// No read starts until all lines have come. Each would miss just before its own arrives, and take the slow way.
    private func prefetch(_ key: CacheKey) {
        guard let cache, !cache.hasLine(of: key), cache.mayRead(key) else { return }
        batches.prefetches += 1
        batches.awaitedLines += 1
        // An answer that is given at once must not begin to advance from within.
        let wasAdvancing = exchange(&isAdvancing, with: true)
        cache.prefetch(key) { [self] in
            batches.awaitedLines -= 1
            if batches.awaitedLines == 0, entry != nil { goOnAfterAnswer() }
        }
        isAdvancing = wasAdvancing
    }

    /// Returns whether the line of a read has gone again before its turn. Others write these keys, so the rest of its
    /// window goes as a batch, and does not take a round trip for each.
    private func hasLostLine(_ call: ParsedCommand, in slot: UInt64) -> Bool {
        slot < batches.prefetchedEnd && slot >= batches.rereadEnd && batches.awaitedLines == 0
            && call.request.readKeys.contains { cache?.hasLine(of: $0) == false }
    }

    /// Takes back the hits that are owed to a prefetch.
    func discountPrefetched(hits count: Int) {
        let owed = min(count, batches.prefetches)
        batches.prefetches -= owed
        cache?.hits(in: database)?.discount(owed)
    }

    /// Returns whether the input has only plain GETs left, which are best served from there when their turn has come.
    func leavesReadsInInput() -> Bool {
        guard pipelineOrder != .relaxed, !replies.isEmpty, !input.hasEnded, takesPlainCommands, let cache,
            let fresh = input.parser.freshInput, fresh.readableBytes <= Self.runBytes
        else { return false }
        return fresh.withUnsafeReadableBytes { bytes in
            let limits = input.parser.limits
            guard let first = RESPPlainCommand(bytes, at: 0, limits), first.value == nil,
                first.key.count <= CacheLimits.keyBytes, cache.isLogged(CacheKey(first.key, in: database))
            else { return false }
            // These have been seen before, so a pipeline is searched once and not at each miss.
            if replies.endNumber < batches.prefetchedEnd { return batches.awaitedLines > 0 || !replies.hasWaiting }
            guard hasOnlyReads(bytes, from: 0) else { return false }
            guard flights.hasOnlyReads, !replies.hasWaiting else { return true }
            var position = 0
            batches.prefetchedEnd = replies.endNumber
            for _ in 0..<CacheFlights.maxKeys where batches.awaitedLines < CacheFlights.maxKeys {
                guard let read = RESPPlainCommand(bytes, at: position, limits) else { break }
                prefetch(CacheKey(read.key, in: database))
                position = read.end
                batches.prefetchedEnd += 1
            }
            return true
        }
    }

    /// Returns whether all commands from that position on are plain GETs.
    func hasOnlyReads(_ bytes: UnsafeRawBufferPointer, from start: Int) -> Bool {
        var position = start
        while position < bytes.count {
            guard let read = RESPPlainCommand(bytes, at: position, input.parser.limits), read.value == nil,
                read.key.count <= CacheLimits.keyBytes
            else { return false }
            position = read.end
        }
        return true
    }
}

extension CommandBatch.Member {
    /// A read has done nothing, whatever has become of its batch.
    fileprivate func problem(sharing problem: Problem) -> Problem {
        guard problem.kind == .unknown, case .command(let call, _) = self, !call.request.readKeys.isEmpty else {
            return problem
        }
        return Problem(.unavailable, "the commands before this read have no known outcome; try it again")
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclinePorts
import SynclineRESP
import SynclineRedisCommands
import SynclineScriptCore
import SynclineServices
import SynclineTelemetry

extension RESPConnectionHandler {
    func mayStart(_ next: Ordering, _ call: ParsedCommand) -> Bool {
        mayStart(next) && batches.awaitedLines == 0 && flights.allows(call.request)
            && (pipelineOrder == .relaxed || flights.keepsOrder(of: call.request, needsOrder: needsOrder(call)))
    }

    /// Begins the first command that waits.
    func start(_ call: ParsedCommand, _ order: Ordering) {
        let (number, id) = replies.start(order)
        if order.bytes > 0 { replies.promise(number, bytes: order.bytes) }
        flights.begin(call.request)
        if pipelineOrder != .relaxed, needsOrder(call) { flights.noteOrdered() }
        let earlierHits = batches.prefetches > 0 ? cache?.countedHits : nil
        launch(call, as: id, slot: number, mayWait: order.mayWait)
        // The keys do not tell the hits. One may be named twice, or the command may be refused before it looks.
        if let earlierHits, let cache { discountPrefetched(hits: cache.countedHits - earlierHits) }
    }

    /// Hands a command that counts as in flight to the services.
    @inline(__always) private func launch(_ call: ParsedCommand, as id: CommandID, slot number: UInt64, mayWait: Bool) {
        let request = call.request
        let shape = call.shape
        if startUnchecked(request, shape, slot: number) { return }
        if mayWait, !lacksDatabase { return startWait(call, as: id, slot: number) }
        perform(request, as: id, slot: number, askedAt: number, part: shape.part) { result in
            self.flights.end(request)
            let reply =
                if case .watch(let keys) = request {
                    self.transaction.watch(keys, result, from: self.budget)
                } else {
                    SlotReply(shape.part?.extract(from: result) ?? result, shape, to: request)
                }
            self.answer(number, reply, to: .cache(request))
        }
    }

    private func startWait(_ call: ParsedCommand, as id: CommandID, slot: UInt64) {
        guard case .collections(let request) = call.request, let host = scriptHost else { return }
        let waiting = services.channels.metrics.waiting
        waiting.add(1)
        let wait = cache?.wait(request, as: table[id].name, by: host) { result in
            waiting.add(-1)
            self.flights.end(call.request)
            if case .failed(let problem) = result, problem.isOutage { self.failover.noteFailedWait() }
            self.answer(slot, SlotReply(result, call.shape, to: call.request))
        }
        guard let wait, replies.isInFlight(slot) else { return }
        replies.setCancellable(slot, .pop(wait))
        wait.whenWatching { [entry] in entry?.description.withLock { $0.isBlocked = true } }
        if input.hasEnded { wait.cancel() } else if isClosing { wait.interrupt() }
    }

    /// Begins a single write with one closure instead of three, or returns false if anything has to watch over it.
    private func startUnchecked(_ request: CacheRequest, _ shape: ReplyShape, slot: UInt64) -> Bool {
        guard case .write(let key, let operation, let options) = request, tracker == nil, !lacksDatabase,
            !gate.isScreening, let cache
        else { return false }
        return cache.writeUnchecked(key, operation, options) { result in
            self.flights.end(request)
            self.answer(slot, SlotReply(CacheResult(result), shape, to: request), to: .cache(request))
        }
    }

    /// - Parameter askedAt: What `CLIENT CACHING` said of this slot decides whether the reads are tracked.

    @inline(__always)
    func perform(
        _ request: CacheRequest,
        as id: CommandID,
        slot: UInt64,
        askedAt: UInt64,
        part: ReadPart? = nil,
        completion: @escaping (CacheResult) -> Void
    ) {
        // EXEC has judged each of its commands, because a SELECT may stand among them.
        if lacksDatabase, id != .exec, id != .cacheStats, !id.has(.pubsub) { return completion(.failed(.noDatabase)) }
        tracker?.trackReads(request.readKeys, slot: slot, askedAt: askedAt)
        tracker?.beginOwnWrites(request, slot: slot)
        let isTransaction = id.has(.runsScript) || id == .exec
        let host = isTransaction || id.has(.pubsub) || id.has(.collection) && request.isAboutAll ? scriptHost : nil
        cache?.perform(
            request,
            as: table[id].name,
            scripts: host,
            part: part,
            isUse: isUse(id),
            mayFlush: id.has(.flush)
        ) {
            result in
            if isTransaction || !id.has(.write) { self.countWork(in: result) }
            if id.has(.readOnly), let lookups = self.cache?.takeLookups() { self.tally.lookups.add(lookups) }
            self.tracker?.endOwnWrites(request, result)
            self.tracker?.confirmReads(request, result, slot: slot, askedAt: askedAt)
            completion(result)
        }
    }

    var scriptHost: ScriptHost? {
        if host == nil, let loop = context.map({ services.scripts.loop($0.eventLoop, budget) }) {
            host = ScriptHost(services.scripts, loop: loop, accessContext: caller.accessContext, context: services)
        }
        // NOLOOP tells the connection's own changes by their versions.
        host?.needsVersions = tracker?.terms.isNoLoop == true
        return host
    }

    private func isUse(_ id: CommandID) -> Bool { isNoTouch ? id == .touch : !id.has(.look) }

    /// Values were asked for, so that many of them are no sign of a slow reader.
    func write(_ result: CacheResult, _ shape: ReplyShape) {
        let before = writer.buffer.readableBytes
        switch (result, shape) {
        case (_, .catalogued(let id)): write(.cache(result), as: id.operations[0])
        case (.transacted(let done), _): return write(done.results[0], shape)
        case (.scripted(.error(let line)), _): writeScriptError(line)
        case (.scripted(let reply), _): writer.write(reply)
        default: services.encoder.write(result, shape, to: &writer).map(writeError)
        }
        output.countAsked(writer.buffer.readableBytes - before)
    }

    /// Writes it without copying its long values.
    func write(_ result: CacheResult, _ shape: ReplyShape, to output: inout LongOutput) {
        switch (result, shape) {
        case (_, .catalogued), (.failed, _), (.scripted(.error), _): capture(&output) { write(result, shape) }
        case (.transacted(let done), _): write(done.results[0], shape, to: &output)
        case (.scripted(let reply), _): output.write(reply)
        default:
            let error = services.encoder.write(result, shape, into: &output)
            if let error { capture(&output) { writeError(error) } }
        }
    }

    /// Sends what `body` writes to `output` instead of to the client.
    func capture(_ output: inout LongOutput, _ body: () -> Void) {
        let asked = self.output.askedBytes
        swap(&writer.buffer, &output.writer.buffer)
        body()
        swap(&writer.buffer, &output.writer.buffer)
        output.writer.version = writer.version
        self.output.resetAsked(to: asked)
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclinePorts
import SynclineRESP
import SynclineScriptCore
import SynclineServices

extension RESPConnectionHandler {
    /// A RESP2 connection that listens to the channel of invalidations may still send these commands.
    static let allowedWhileListening: [CommandID] = [.subscribe, .unsubscribe, .ping, .quit, .reset]

    // MARK: Straight from the input

    func parser(_ id: CommandID, _ arguments: RESPArguments, in database: CacheDatabase) -> CacheCommandParser {
        CacheCommandParser(id: id, arguments: arguments, clock: services.wallClock, database: database)
    }

    func notePlainCommands() {
        isPlainRead =
            cache != nil && !lacksDatabase && !isNoTouch && (tracker == nil || tracker?.terms.isBroadcast == true)
    }

    /// Answers GET, and SET without options but DURABILITY, from the node's own lines, as long as each is a hit and
    /// nothing is ahead of it: from the input buffer to the output buffer, without a slot, a copy or an allocation.
    /// What is no such command or no hit stays in the input.
    func takePlainCommands() {
        guard isPlainRead, replies.isEmpty, !isConfined, transaction == nil, !replyMode.silences(headNumber),
            let fresh = input.parser.freshInput, let hits = cache?.hits(in: database),
            budget.hasRoom(for: RequestBudget.unit)
        else {
            return
        }
        let (limits, quota) = (services.configuration.limits, gate.meter?.quota ?? .max)
        var taken = 0
        var sets = 0
        var position = 0
        fresh.withUnsafeReadableBytes { bytes in
            while writer.buffer.readableBytes <= Self.flushBytes, !isClosing, taken < quota,
                let command = RESPPlainCommand(bytes, at: position, limits), answer(command, hits)
            {
                position = command.end
                taken += 1
                if command.value != nil { sets += 1 }
            }
        }
        guard taken > 0 else { return }
        gate.meter?.spend(operations: taken, bytes: position)
        if gate.isScreening { cache?.count(hits: taken) }
        input.parser.drop(position)
        input.stopClock()
        input.lastCommand = .get
        replies.skip(taken)
        let elapsed = time(since: input.lastActivity)
        tally.count(.get, calls: taken - sets, each: elapsed, in: services.figures)
        tally.count(.set, calls: sets, each: elapsed, in: services.figures)
        services.observer.commandsFinished(
            .cache,
            count: taken,
            frontEnd: .resp,
            seconds: Double(elapsed.nanoseconds) / 1e9
        )
    }

    /// Returns false, and does nothing, when the command is not a hit.
    private func answer(_ command: RESPPlainCommand, _ hits: CacheCaller.Hits) -> Bool {
        guard command.key.count <= CacheLimits.keyBytes else { return false }
        guard let value = command.value else {
            return hits.get(command.key) { hit in
                let before = writer.buffer.readableBytes
                if hit.exists { writer.bulk(hit.value) } else { writer.null() }
                output.countAsked(writer.buffer.readableBytes - before)
            }
        }
        var durability: CacheDurability?
        if let option = command.option {
            // The other modes answer later than at once.
            guard option.name.isWord("durability"), option.word.isWord("volatile") else { return false }
            durability = .volatile
        }
        // A tracking client's own writes are to be told behind their replies, or not at all.
        guard tracker == nil, value.count <= CacheLimits.valueBytes, hits.set(command.key, value, durability) else {
            return false
        }
        writer.simple("OK")
        return true
    }

    /// Accepts the next command without the parser if it is a whole SET without options, and returns whether it was.
    func takePlainSet() -> Bool {
        guard cache != nil, !isClosing, !isConfined, transaction == nil, !gate.isScreening, !failover.isStranded else {
            return false
        }
        let found = input.parser.freshInput?.withUnsafeReadableBytes { bytes -> (CacheKey, [UInt8], Int)? in
            guard let command = RESPPlainCommand(bytes, at: 0, services.configuration.limits), command.option == nil,
                let value = command.value, command.key.count <= CacheLimits.keyBytes,
                value.count <= CacheLimits.valueBytes
            else { return nil }
            return (CacheKey(command.key, in: database), [UInt8](value), command.end)
        }
        guard let (key, value, end) = found ?? nil else { return false }
        input.parser.drop(end)
        input.stopClock()
        let set = CacheOperation.set(value: value, expiry: .never, condition: .always, wantsOld: false)
        accept(.set, ParsedCacheCommand(.write(key, set, CacheWriteOptions()), .okOrNull))
        return true
    }

    // MARK: Through the queue

    func mayStart(_ next: Ordering, _ call: ParsedCacheCommand) -> Bool {
        mayStart(next) && flights.allows(call.request)
    }

    /// Begins the first command that waits.
    func start(_ call: ParsedCacheCommand, _ order: Ordering) {
        let (number, id) = replies.start(order)
        if order.bytes > 0 { replies.promise(number, bytes: order.bytes) }
        let request = call.request
        let shape = call.shape
        flights.begin(request)
        if startUnchecked(request, shape, slot: number) { return }
        perform(request, as: id, slot: number, askedAt: number, keepsValues: shape.showsValues) { result in
            self.flights.end(request)
            let reply =
                if case .watch(let keys) = request {
                    self.remember(keys, result)
                } else {
                    SlotReply.cache(shape.showsValues ? result : shape.withoutValues(result), shape)
                }
            self.answer(number, reply, to: .cache(request))
        }
    }

    /// Begins a single write with one closure instead of three, or returns false if anything has to watch over it.
    private func startUnchecked(_ request: CacheRequest, _ shape: CacheShape, slot: UInt64) -> Bool {
        guard case .write(let key, let operation, let options) = request, tracker == nil, !lacksDatabase,
            !gate.isScreening, let cache
        else { return false }
        return cache.writeUnchecked(key, operation, options) { result in
            self.flights.end(request)
            let reply =
                if case .answered(.done, _) = result, case .okOrNull = shape { self.storedReply } else {
                    SlotReply.cache(CacheResult(result), shape)
                }
            self.answer(slot, reply, to: .cache(request))
        }
    }

    /// - Parameter askedAt: What `CLIENT CACHING` said of this slot decides whether the reads are tracked.
    @inline(__always)
    func perform(
        _ request: CacheRequest,
        as id: CommandID,
        slot: UInt64,
        askedAt: UInt64,
        keepsValues: Bool = true,
        completion: @escaping (CacheResult) -> Void
    ) {
        // EXEC has judged each of its commands, because a SELECT may stand among them.
        if lacksDatabase, id != .exec, id != .cacheStats { return completion(.failed(.noDatabase)) }
        tracker?.trackReads(request.readKeys, slot: slot, askedAt: askedAt)
        tracker?.beginOwnWrites(request, slot: slot)
        let host = id == .exec || id.isAboutScripts ? scriptHost : nil
        cache?.perform(request, as: table[id].name, scripts: host, keepsValues: keepsValues, isUse: isUse(id)) {
            result in
            if case .transacted(let done) = result { self.gate.meter?.spend(operations: done.calls) }
            self.tracker?.endOwnWrites(request, result)
            self.tracker?.confirmReads(request, result, slot: slot, askedAt: askedAt)
            completion(result)
        }
    }

    private func isUse(_ id: CommandID) -> Bool { id == .touch || !isNoTouch && !id.isLook }

    /// Values were asked for, so that many of them are no sign of a slow reader.
    func write(_ result: CacheResult, _ shape: CacheShape) {
        let before = writer.buffer.readableBytes
        switch (result, shape) {
        case (_, .catalogued(let id)): write(.cache(result), as: table[id].operations[0])
        case (.transacted(let done), _): return write(done.results[0], shape)
        case (.scripted(.error(let line)), _): writeError(line)
        case (.scripted(let reply), _): writer.write(reply)
        default: CacheEncoder(clock: services.wallClock).write(result, shape, into: &writer).map(writeError)
        }
        output.countAsked(writer.buffer.readableBytes - before)
    }

    /// Writes it without copying its long values.
    func write(_ result: CacheResult, _ shape: CacheShape, to output: inout LongOutput) {
        switch (result, shape) {
        case (_, .catalogued), (.failed, _), (.scripted(.error), _): capture(&output) { write(result, shape) }
        case (.transacted(let done), _): write(done.results[0], shape, to: &output)
        case (.scripted(let reply), _): output.write(reply)
        default:
            let error = CacheEncoder(clock: services.wallClock).write(result, shape, into: &output)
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

extension UnsafeRawBufferPointer {
    /// - Parameter word: lower-case ASCII letters; they are matched in any case.
    fileprivate func isWord(_ word: StaticString) -> Bool {
        guard count == word.utf8CodeUnitCount else { return false }
        return word.withUTF8Buffer { letters in zip(self, letters).allSatisfy { $0 | 0x20 == $1 } }
    }
}

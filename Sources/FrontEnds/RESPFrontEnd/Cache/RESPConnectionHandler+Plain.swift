// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives
import SynclineRESP
import SynclineRedisCommands
import SynclineScriptCore
import SynclineServices

/// Plain SETs and hits that follow each other in the input. They take one slot, and each is answered as soon as those
/// before it are.
final class PlainRun {
    struct Write {
        let id: CommandID
        /// The end of the earlier commands' answers in `hits`.
        let hitsEnd: Int
        var result: CacheWriteResult?
    }

    /// So few that a full pipeline is several runs, and more is read when the first has ended.
    static let maxCommands = 128

    let arrived: NIODeadline
    /// The moment up to which its time has gone into the slow log.
    var loggedUntil: NIODeadline
    var hits: RESPWriter
    var writes: [Write] = []
    var writtenBytes = 0
    /// The number of writes whose answers were written, and that of all commands.
    var answered = 0
    var count = 0

    init(arrived: NIODeadline, version: RESPVersion) {
        self.arrived = arrived
        loggedUntil = arrived
        hits = RESPWriter(version: version)
    }
}

/// The commands that are served straight from the input. What this leaves there goes the usual way, which also has all
/// refusals.
extension RESPConnectionHandler {
    func notePlainCommands() {
        isPlainRead =
            cache != nil && !lacksDatabase && !isNoTouch && (tracker == nil || tracker?.terms.isBroadcast == true)
    }

    /// Answers GET, and SET without options but DURABILITY, from the node's own lines, as long as each is a hit and
    /// nothing is ahead of it: from the input buffer to the output buffer, without a slot, a copy or an allocation.
    /// What is no such command or no hit stays in the input.
    func takePlainCommands() {
        guard replies.isEmpty, let fresh = input.parser.freshInput else { return }
        let limits = input.parser.limits
        var taken = 0
        var sets = 0
        var position = 0
        fresh.withUnsafeReadableBytes { bytes in
            var next = RESPPlainCommand(bytes, at: 0, limits)
            guard next != nil, takesPlainCommands, let hits = cache?.hits(in: database),
                budget.hasRoom(for: RequestBudget.unit)
            else { return }
            let quota = gate.meter?.quota ?? .max
            while writer.buffer.readableBytes <= Self.flushBytes, !isClosing, taken < quota, let command = next,
                answer(command, hits)
            {
                position = command.end
                taken += 1
                if command.value != nil { sets += 1 }
                if tap.draws() { sample(command.key) }
                next = RESPPlainCommand(bytes, at: position, limits)
            }
        }
        guard taken > 0 else { return takePlainFields(from: fresh) }
        if batches.prefetches > 0 { discountPrefetched(hits: taken - sets) }
        drop(taken, bytes: position, last: .get)
        replies.skip(taken)
        count(.get, calls: taken - sets, since: input.lastActivity)
        count(.set, calls: sets, since: input.lastActivity)
    }

    /// Does the same for HGET of small hashes.
    private func takePlainFields(from fresh: ByteBuffer) {
        let limits = input.parser.limits
        let start = writer.buffer.writerIndex
        var taken = 0
        var position = 0
        fresh.withUnsafeReadableBytes { bytes in
            var next = RESPPlainField(bytes, at: 0, limits)
            guard next != nil, takesPlainCommands, !isClosing, let hits = cache?.hits(in: database) else { return }
            while writer.buffer.readableBytes <= Self.flushBytes, taken < gate.meter?.quota ?? .max, let command = next,
                command.key.count <= CacheLimits.keyBytes
            {
                let isHit = hits.field(command.field, of: command.key) { value in
                    if let value { writer.bulk(value) } else { writer.null() }
                }
                guard isHit else { return }
                position = command.end
                taken += 1
                if tap.draws() { sample(command.key) }
                next = RESPPlainField(bytes, at: position, limits)
            }
        }
        guard taken > 0 else { return }
        output.countAsked(writer.buffer.writerIndex - start)
        drop(taken, bytes: position, last: .hget)
        replies.skip(taken)
        tally.lookups.found += taken
        count(.hget, calls: taken, since: input.lastActivity)
    }

    /// Returns false, and does nothing, when the command is not a hit.
    private func answer(_ command: RESPPlainCommand, _ hits: CacheCaller.Hits) -> Bool {
        guard command.key.count <= CacheLimits.keyBytes else { return false }
        guard let value = command.value else {
            return hits.get(command.key) { hit in
                let before = writer.buffer.readableBytes
                writer.write(hit)
                tally.lookups.count(isFound: hit.exists)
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

    var takesPlainCommands: Bool {
        isPlainRead && !tap.isMonitored && !isConfined && !transaction.isOpen && !replyMode.silences(replies.endNumber)
    }

    private func drop(_ commands: Int, bytes: Int, last: CommandID) {
        gate.spend(operations: commands, bytes: bytes)
        if gate.isScreening { cache?.count(hits: commands) }
        input.parser.drop(bytes)
        input.stopClock()
        input.lastCommand = last
        failover.noteUseOfKeys()
    }

    // MARK: Several hits

    /// Answers MGET, EXISTS or TOUCH. Returns false, and writes nothing, unless all keys are hits of one moment.
    func answerFromLines(_ arguments: RESPArguments, as id: CommandID) -> Bool {
        guard takesPlainCommands, replies.isEmpty, arguments.count <= LoopTurns.items,
            budget.hasRoom(for: RequestBudget.unit), let hits = cache?.hits(in: database)
        else { return false }
        let start = writer.buffer.writerIndex
        let needsSecondLook = hits.sharesLines
        var stamps: [HitStamp] = []
        var found = 0
        var lookups = KeyLookups()
        var room = Self.flushBytes
        let (showsValues, isUse) = (id == .mget, !id.has(.look))
        if showsValues { writer.array(arguments.count - 1) }
        for place in 1..<arguments.count where room >= 0 {
            let isHit = hits.get(arguments[place], isUse: isUse) { hit in
                lookups.count(isFound: hit.exists)
                if showsValues {
                    room -= hit.value.count
                    if room >= 0 { writer.write(hit) }
                }
                if needsSecondLook { stamps.append(HitStamp(version: hit.version, exists: hit.exists)) }
            }
            guard isHit else { break }
            found += 1
        }
        let later = needsSecondLook ? cache?.hits(in: database) : nil
        guard found == arguments.count - 1, room >= 0,
            stamps.indices.allSatisfy({ later?.stamp(of: arguments[$0 + 1]) == stamps[$0] })
        else {
            writer.buffer.moveWriterIndex(to: start)
            hits.discount(found)
            return false
        }
        if !showsValues { writer.integer(lookups.found) }
        tally.lookups.add(lookups)
        finishWithoutSlot(id, writtenFrom: start)
        return true
    }

    /// Does the same for a script that only reads.
    func answerFromLines(_ script: ScriptCall, as id: CommandID) -> Bool {
        guard takesPlainCommands, replies.isEmpty, let host = scriptHost,
            let (reply, calls, lookups) = cache?.runOnLines(script, by: host)
        else { return false }
        let start = writer.buffer.writerIndex
        if case .error(let line) = reply { writeScriptError(line) } else { writer.write(reply) }
        gate.spend(operations: calls)
        tally.lookups.add(lookups)
        finishWithoutSlot(id, writtenFrom: start)
        return true
    }

    private func finishWithoutSlot(_ id: CommandID, writtenFrom start: Int) {
        output.countAsked(writer.buffer.writerIndex - start)
        if gate.isScreening { cache?.count(hits: 1) }
        input.lastCommand = id
        replies.skip(1)
        count(id, calls: 1, since: input.lastActivity)
    }

    // MARK: Runs

    /// Starts the run with which the input begins. Returns false, and takes nothing, if there is none.
    func takePlainRun() -> Bool {
        guard !replies.hasWaiting, let fresh = input.parser.freshInput else { return false }
        return fresh.withUnsafeReadableBytes { bytes in
            let limits = input.parser.limits
            guard let first = RESPPlainCommand(bytes, at: 0, limits), first.value != nil || !replies.isEmpty,
                takesPlainCommands,
                tracker == nil, !isClosing, !failover.isStranded,
                pipelineOrder != .strict, !flights.isOrdered,
                case let order = Ordering(.cache, of: ""), mayStart(order), let cache,
                case let isAlone = needsOrder(first, cache),
                !isAlone || replies.isEmpty && hasOnlyReads(bytes, from: first.end),
                takeWindow(bytes: min(bytes.count, max(first.end, Self.runBytes)))
            else { return false }
            let most = min(
                isAlone ? 1 : PlainRun.maxCommands,
                services.configuration.pipelineDepth - replies.count,
                gate.meter?.quota ?? .max
            )
            let run = PlainRun(arrived: input.lastActivity, version: writer.version)
            var hits: CacheCaller.Hits?
            var next: RESPPlainCommand? = first
            var last = first
            // An answer that is given at once must not begin to advance from within.
            let wasAdvancing = exchange(&isAdvancing, with: true)
            while let command = next, run.count < most, command.key.count <= CacheLimits.keyBytes,
                run.count == 0 || !needsOrder(command, cache)
            {
                if command.value == nil, hits == nil, budget.hasRoom(for: RequestBudget.unit) {
                    hits = cache.hits(in: database)
                }
                guard command.value == nil ? add(hit: command, to: run, hits) : add(set: command, to: run, cache) else {
                    break
                }
                run.count += 1
                last = command
                if tap.draws() { sample(command.key) }
                // Behind a write in the node's own line, the next command may need no slot at all.
                if run.count == 1, replies.isEmpty, run.writes.first?.result != nil { break }
                guard command.end < Self.runBytes, run.hits.buffer.readableBytes < RequestBudget.unit else { break }
                next = RESPPlainCommand(bytes, at: command.end, limits)
            }
            isAdvancing = wasAdvancing
            guard run.count > 0 else {
                replies.dropTicket()
                return false
            }
            drop(run.count, bytes: last.end, last: last.id)
            count(.get, calls: run.count - run.writes.count, since: run.arrived)
            replies.start(run, order: order)
            if isAlone, !flights.isEmpty { flights.noteOrdered() }
            if run.writes.first?.result != nil { advance() }
            return true
        }
    }

    /// Queues the plain SETs with which the input begins for a batch. Returns false if there is none.
    func queuePlainSets() -> Bool {
        guard pipelineOrder != .relaxed, takesPlainCommands, !gate.isScreening || caller.login.kind == .principal,
            !failover.isStranded,
            let fresh = input.parser.freshInput
        else { return false }
        let most = min(
            PlainRun.maxCommands,
            services.configuration.pipelineDepth - replies.count,
            gate.meter?.quota ?? .max
        )
        var taken = 0
        var last: (end: Int, id: CommandID) = (0, .set)
        fresh.withUnsafeReadableBytes { bytes in
            while taken < most, last.end < Self.runBytes,
                let command = RESPPlainCommand(bytes, at: last.end, input.parser.limits),
                let value = command.value, value.count < CommitWindow.freeBytes,
                command.key.count <= CacheLimits.keyBytes,
                let expiry = command.expiry, case let key = CacheKey(command.key, in: database),
                cache?.isLogged(key) == true
            {
                let set = CacheOperation.set(value: [UInt8](value), expiry: expiry, condition: .always, wantsOld: false)
                let call = ParsedCommand(.write(key, set, CacheWriteOptions()))
                let size = command.end - last.end + 3 * QueuedTransaction.argumentBytes
                let state = Slot.State.cache(call, Ordering(call.request))
                replies.append(Slot(id: command.id, arrived: input.lastActivity, state: state, writtenBytes: size))
                replies.weighLast(bytes: size, in: budget)
                if tap.draws() { sample(command.key) }
                last = (command.end, command.id)
                taken += 1
            }
        }
        if taken > 0 { drop(taken, bytes: last.end, last: last.id) }
        return taken > 0
    }

    private func needsOrder(_ command: RESPPlainCommand, _ cache: CacheCaller) -> Bool {
        pipelineOrder != .relaxed && cache.isLogged(CacheKey(command.key, in: database))
    }

    private func add(hit command: RESPPlainCommand, to run: PlainRun, _ hits: CacheCaller.Hits?) -> Bool {
        flights.allowsRead(CacheKey.hash(of: command.key, in: database))
            && hits?.get(command.key) { hit in
                run.hits.write(hit)
                tally.lookups.count(isFound: hit.exists)
            } == true
    }

    private func add(set command: RESPPlainCommand, to run: PlainRun, _ cache: CacheCaller) -> Bool {
        guard let value = command.value, value.count <= CacheLimits.valueBytes, let expiry = command.expiry,
            case let key = CacheKey(command.key, in: database), flights.allowsWrite(key.hash)
        else { return false }
        let place = run.writes.count
        run.writes.append(PlainRun.Write(id: command.id, hitsEnd: run.hits.buffer.writerIndex))
        run.writtenBytes += value.count
        flights.change(key, queued: 1)
        let isBegun = cache.set(key, to: [UInt8](value), expiry: expiry) { [self] result in
            flights.change(key, queued: -1)
            guard entry != nil else { return putBackPops() }
            run.writes[place].result = result
            if case let took = time(since: max(run.loggedUntil, times.countedUntil)), took >= slowThreshold {
                run.loggedUntil = caller.now
                let set = CacheOperation.set(value: [], expiry: expiry, condition: .always, wantsOld: false)
                let request = CacheRequest.write(key, set, CacheWriteOptions())
                logIfSlow(
                    CommandCharge(id: run.writes[place].id, request: .cache(request), names: times.names, took: took)
                )
            }
            if place == run.answered || replies.hasWaiting { goOnAfterAnswer() }
        }
        if !isBegun {
            run.writes.removeLast()
            flights.change(key, queued: -1)
        }
        return isBegun
    }

    /// Writes the answers up to the first that is missing, and returns whether that was all.
    func writeAnswers(of run: PlainRun) -> Bool {
        let first = run.answered
        var setexes = 0
        while true {
            let isOver = run.answered == run.writes.count
            let end = isOver ? run.hits.buffer.writerIndex : run.writes[run.answered].hitsEnd
            if case let length = end - run.hits.buffer.readerIndex, length > 0,
                let hits = run.hits.buffer.readSlice(length: length)
            {
                output.countAsked(writer.buffer.writeImmutableBuffer(hits))
            }
            guard !isOver, let result = run.writes[run.answered].result else {
                count(.set, calls: run.answered - first - setexes, since: run.arrived)
                count(.setex, calls: setexes, since: run.arrived)
                return isOver
            }
            if case .answered(.done, _) = result {
                writer.simple("OK" as StaticString)
            } else {
                write(.cache(CacheResult(result), .plain))
            }
            if run.writes[run.answered].id == .setex { setexes += 1 }
            run.answered += 1
        }
    }
}

extension RESPWriter {
    @inline(__always)
    fileprivate mutating func write(_ hit: CacheHit) { if hit.exists { bulk(hit.value) } else { null() } }
}

extension RESPPlainCommand {
    /// So few digits cannot overflow.
    private static let maxDigits = 12

    fileprivate var id: CommandID { value == nil ? .get : isSetex ? .setex : .set }

    /// The expiry of a SET, or nil unless its only option is EX or PX with an ordinary number.
    fileprivate var expiry: ExpiryChange? {
        guard let (name, digits) = option else { return .never }
        guard name.isWord("ex") || name.isWord("px"), (1...Self.maxDigits).contains(digits.count),
            digits[0] != UInt8(ascii: "0"),
            digits.allSatisfy({ $0 &- UInt8(ascii: "0") < 10 })
        else { return nil }
        let number: Int64 = digits.reduce(0) { $0 * 10 + Int64($1 - UInt8(ascii: "0")) }
        return .after(name.isWord("ex") ? number * 1_000 : number)
    }
}

extension UnsafeRawBufferPointer {
    /// - Parameter word: lower-case ASCII letters; they are matched in any case.
    fileprivate func isWord(_ word: StaticString) -> Bool {
        guard count == word.utf8CodeUnitCount else { return false }
        return word.withUTF8Buffer { letters in zip(self, letters).allSatisfy { $0 | 0x20 == $1 } }
    }
}

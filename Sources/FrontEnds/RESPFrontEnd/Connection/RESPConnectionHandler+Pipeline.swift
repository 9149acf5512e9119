// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import Synchronization
import SynclineCatalogue
import SynclineLockCore
import SynclineLoopSupport
import SynclinePrimitives
import SynclineQueueCore
import SynclineRESP
import SynclineRedisCommands
import SynclineReplica
import SynclineServices
import SynclineTelemetry

extension RESPConnectionHandler {
    // MARK: The queue

    /// Writes the answers whose turn has come and starts what may start, until neither is possible.
    func advance() {
        guard !isAdvancing else { return }
        isAdvancing = true
        defer { isAdvancing = false }
        var began: NIODeadline?
        while true {
            writeAnswered()
            guard !isGivingWay, startNext() else { break }
            if replies.hasWaiting { giveWayIfDue(since: &began) }
        }
        if isClosing, replies.isEmpty, entry != nil { closeNow() }
    }

    private func writeAnswered() {
        while true {
            if let run = replies.dueRun {
                guard run.hits.buffer.readableBytes == 0 || hasRoom(), writeAnswers(of: run) else { return }
                replies.removeDueRun()
                continue
            }
            guard let reply = replies.dueReply else { break }
            if case .some = reply.cacheResult, !hasRoom() { return }
            let number = headNumber
            let head = replies.removeFirst()
            self.reply { write(reply) }
            if let took = finish(head) { charge(head.id, for: times.suspects[number], took: took) }
            if !times.suspects.isEmpty { times.suspects[number] = nil }
        }
        tracker?.tellDelayed()
    }

    /// Returns false when the client has to take what was answered before anything more is written: values may be
    /// large.
    private func hasRoom() -> Bool {
        guard writer.buffer.readableBytes > services.configuration.outboundBytes else { return true }
        flush()
        // A write that fails ends the connection at once, and empties the queue.
        return entry != nil && writer.buffer.readableBytes == 0
    }

    /// Writes the answer to the command before the head of the queue, unless the client wants none. Pushes are no
    /// answers.
    func reply(_ body: () -> Void) {
        let before = writer.buffer.writerIndex
        body()
        guard isSilenced, writer.buffer.writerIndex > before else { return }
        writer.buffer.moveWriterIndex(to: before)
    }

    /// Whether the client wants no answer to the command that has just left the queue.
    var isSilenced: Bool { replyMode.silences(headNumber &- 1) }

    func write(_ reply: SlotReply) {
        switch reply {
        case .result(let result, let form): write(result, as: form)
        case .queue(let result, let shape): write(result, shape)
        case .cache(.failed(let problem), let shape) where failover.prefersHangUp(to: problem, as: shape, for: entry):
            hangUp()
        case .popped(let reply, let popped):
            if !isSilenced { pops.noteWritten(popped) }
            write(reply)
        case .cache(let result, let shape):
            guard result.weight > LongOutput.copiedBytes else { return write(result, shape) }
            var output = LongOutput(version: writer.version)
            write(result, shape, to: &output)
            write(output)
        case .error(let line), .fatal(let line): writeError(line)
        case .text(let text): writer.verbatim(text)
        case .status(let text): writer.simple(text)
        case .given: break
        case .written(let output): write(output)
        }
    }

    private func write(_ result: QueueResult, _ shape: QueueShape) {
        let before = writer.buffer.readableBytes
        switch shape {
        case .plain(let form), .receive(let form, _): write(.queue(result), as: form)
        case .settle(let form, let settle):
            write(.queue(result), as: form)
            if case .settled(let outcomes) = result { pushes?.subscriptions?.settled(settle, outcomes) }
        case .publishes(let form, let count): write(result, as: form, run: count)
        case .acks(let form, let settle):
            write(result, as: form, run: settle.receipts.count)
            if case .settled(let outcomes) = result { pushes?.subscriptions?.settled(settle, outcomes) }
        case .subscribe(let terms):
            guard case .stats(let view) = result else {
                writeError((ServiceResult.queue(result).problem ?? .unanswered).line)
                break
            }
            do { try openPushes().subscribe(terms, view) { writer.integer($0) } } catch { writeError(error.line) }
        }
        switch result {
        case .received, .messages, .message: output.countAsked(writer.buffer.readableBytes - before)
        default: break
        }
    }

    func write(_ result: ServiceResult, as form: RESPOperation) {
        do { try form.write(result, into: &writer) } catch { writeError(error.respLine) }
    }

    /// A library may hide the error from its user, while the same work is refused again and again.
    private func logRefusal(_ line: String) {
        guard let count = services.limitLines.pass() else { return }
        services.logger.warning("a request is beyond a limit", metadata: ["error": "\(line)", "count": "\(count)"])
    }

    func writeError(_ line: String) { writeError(line, loggedAs: line) }

    /// A script can word its own errors, and may name a key in them.
    func writeScriptError(_ line: String) { writeError(line, loggedAs: "LIMIT a script has ended with such an error") }

    private func writeError(_ line: String, loggedAs logged: String) {
        writer.error(line)
        if line.hasPrefix("LIMIT ") { logRefusal(logged) }
        services.observer.errorReplied(
            .resp,
            code: line.split(separator: " ", maxSplits: 1).first.map(String.init) ?? "ERR"
        )
    }

    /// Starts the first command that waits, and returns false if there is none or it must wait for others.
    private func startNext() -> Bool {
        guard replies.hasWaiting, !batches.isUnderWay, let slot = replies.firstWaiting else { return false }
        switch slot.state {
        case .answered: replies.pass()
        case .inFlight, .plain: invariantFailure("a command is in flight that was never started")
        case .request(let request, let order, let shape):
            guard mayStart(order) else { return false }
            start(request, order, shape)
        case .operation(let operation, let order, let shape):
            guard mayStart(order), awaitWindow(bytes: slot.writtenBytes) else { return false }
            start(operation, order, shape)
        case .cache(let call, let order):
            guard mayStart(order, call) else {
                prefetchWaitingReads()
                return false
            }
            if let batch = nextBatch() { return start(batch) }
            guard awaitWindow(bytes: slot.writtenBytes) else { return false }
            start(call, order)
        case .take(let take, let form):
            // With nothing ahead of it, its grant is written at once and cannot be left behind in the queue.
            guard !replies.hasStarted else { return false }
            let number = replies.start(nil).number
            beginWait(number, caller.take(take, as: table[slot.id].name) { self.answer(number, .result($0, form)) })
        case .token(let request, let form):
            guard !replies.hasStarted else { return false }
            let number = replies.start(nil).number
            caller.perform(request, as: table[slot.id].name) { self.answer(number, .result($0, form)) }
        case .queued(let queued, let command, let request):
            replies.pass(queued.check(slot.id, command, request, as: caller, in: database))
        case .exec, .planned:
            guard !replies.hasStarted, hasRoomForAnswers else { return false }
            return startExec()
        case .local(let command):
            guard !replies.hasStarted else { return false }
            startLocal(replies.removeFirst(), command)
        }
        return true
    }

    /// Runs a command of the connection itself, whose slot has just left the head of the queue: it may clear the queue.
    func startLocal(_ slot: Slot, _ command: RESPCommand) {
        var pending: EventLoopFuture<LateReply>?
        switch slot.id {
        // Their confirmations are pushes, which CLIENT REPLY does not silence.
        case .subscribe, .unsubscribe, .psubscribe, .punsubscribe, .ssubscribe, .sunsubscribe:
            pending = runLocal(slot.id, command)
        default: reply { pending = runLocal(slot.id, command) }
        }
        guard let pending else { return _ = finish(slot) }
        let number = replies.putBackInFlight(slot)
        pending.assumeIsolated().whenComplete { self.answer(number, SlotReply($0)) }
    }

    func mayStart(_ next: Ordering) -> Bool {
        hasRoomForAnswers && replies.admits(next) && !(replies.hasInFlight && pipelineOrder == .strict)
    }

    /// Submits the first command that waits. It may be answered before `submit` returns.
    func start(_ request: Request, _ order: Ordering, _ shape: RESPOperation) {
        let (number, id) = replies.start(order)
        let call = caller.submit(request, as: table[id].name) {
            self.answer(number, .result($0, shape), to: .lock(request))
        }
        if call.isTentative, order.kind == .change { replies.keepAlone(number) }
        if order.mayWait { beginWait(number, call) }
    }

    private func beginWait(_ number: UInt64, _ call: LockCall) {
        guard replies.isInFlight(number) else { return }
        replies.setCancellable(number, .wait(call))
        entry?.description.withLock { $0.isBlocked = true }
        if mustNotWait { caller.cancel(call) }
    }

    func start(_ operation: QueueOperation, _ order: Ordering, _ shape: QueueShape) {
        let (number, id) = replies.start(order)
        let mayPurge = id == .queuePurge || id == .queueDelete
        let call = caller.perform(operation, as: table[id].name, mayPurge: mayPurge) { result in
            self.replies.endGuess(number, at: order.namespace)
            self.answer(number, .queue(result, shape), to: .queue(operation))
        }
        guard call.isTentative || call.isCancellable, replies.isInFlight(number) else { return }
        if call.isTentative {
            if order.kind == .publish {
                replies.beginGuess(number, at: order.namespace)
            } else {
                replies.keepAlone(number)
            }
        }
        guard call.isCancellable else { return }
        replies.setCancellable(number, .receive(call, mayWait: order.mayWait))
        replies.promise(number, bytes: order.bytes)
        guard order.mayWait else { return }
        entry?.description.withLock { $0.isBlocked = true }
        if mustNotWait { caller.cancel(call) }
    }

    // MARK: Answers

    /// Takes the answer for slot `number`, unless the connection has gone. Only the slow log asks for `request`.
    func answer(_ number: UInt64, _ reply: SlotReply, to request: @autoclosure () -> ServiceRequest? = nil) {
        guard context != nil, let wasWait = replies.endFlight(number) else {
            if case .popped(_, let popped) = reply, !replyMode.silences(number) { pops.noteWritten(popped) }
            return putBackPops()
        }
        let reply = wasWait ? waitEnded(reply) : reply
        if number == headNumber {
            let slot = replies.removeFirst()
            self.reply { write(reply) }
            if let took = finish(slot) { charge(slot.id, for: request(), took: took) }
            tracker?.tellDelayed()
        } else {
            keep(reply, for: number, to: request())
        }
        goOnAfterAnswer()
    }

    /// Keeps a reply until its turn.
    func keep(_ reply: SlotReply, for number: UInt64, to request: @autoclosure () -> ServiceRequest?) {
        guard let arrived = replies.store(reply, for: number) else { return }
        if reply.cacheResult?.weight ?? 0 >= RequestBudget.unit || time(since: arrived) >= slowThreshold {
            times.suspects[number] = request()
        }
    }

    func goOnAfterAnswer() {
        guard !isAdvancing else { return }
        advance()
        if !input.isReading { resume() }
        flushSoon()
    }

    /// The connection waits no longer. `CLIENT UNBLOCK` makes a timeout of a cancelled wait, of this one only.
    private func waitEnded(_ reply: SlotReply) -> SlotReply {
        entry?.description.withLock { $0.isBlocked = false }
        replies.resumedAt = context?.eventLoop.now ?? replies.resumedAt
        let isTimeout = exchange(&replies.unblocksAsTimeout, with: false)
        switch reply {
        case .result(.lock(.lock(.refused(.cancelled))), let shape) where isTimeout:
            return .result(.lock(.lock(.notAcquired(holders: []))), shape)
        case .queue(.failed(let response), let shape) where isTimeout && response.queueRefusal == .cancelled:
            return .queue(.received([]), shape)
        default: return reply
        }
    }

    func cancelWaiting(asTimeout: Bool = false, failingPops: Bool = false) {
        // The queue changes when a wait is answered at once.
        let waiting = replies.waits
        replies.unblocksAsTimeout = asTimeout && !waiting.isEmpty
        for cancellable in waiting {
            switch cancellable {
            case .wait(let call): caller.cancel(call)
            case .pop(let wait) where input.hasEnded: wait.abandon(mayStillRead: true)
            case .pop(let wait) where isClosing: wait.interrupt()
            case .pop(let wait):
                wait.cancel(with: failingPops ? Problem(.unblocked, "client unblocked via CLIENT UNBLOCK") : nil)
            case .receive(let call, _): caller.cancel(call)
            }
        }
    }
}

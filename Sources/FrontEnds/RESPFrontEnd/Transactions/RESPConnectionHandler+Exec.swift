// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclinePrimitives
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

extension RESPConnectionHandler {
    /// Does what `TransactionState` says. Returns false for a command that goes the usual way.
    func acceptTransactional(_ id: CommandID, _ command: RESPCommand, _ arguments: RESPArguments) throws -> Bool {
        switch try transaction.accept(id, command, arguments, slot: replies.endNumber, in: database, at: services) {
        case .pass: return false
        case .begun: confirm(id, with: "OK")
        case .queued: confirm(id, with: "QUEUED")
        case .check(let queued, let request): append(id, input.lastActivity, .queued(queued, command, request))
        case .exec(let queued):
            append(id, input.lastActivity, .exec(queued))
            if queued.selected != nil { selection.expectChange(before: replies.endNumber) }
        case .watch:
            guard cache != nil else { throw RedisError(line: services.cacheRefusal) }
            accept(id, try table[id].parse(arguments, in: database, context: services))
        case .refuse(let line): refuse(id, line)
        }
        input.lastCommand = id
        return true
    }

    /// A reply with nothing ahead of it needs no slot.
    private func confirm(_ id: CommandID, with word: StaticString) {
        guard replies.isEmpty, !replyMode.silences(replies.endNumber) else {
            return append(id, input.lastActivity, .answered(.status(word.description)))
        }
        writer.simple(word)
        replies.skip(1)
        count(id, calls: 1, since: input.lastActivity)
    }

    /// An EXEC with arguments ends its transaction, as in Redis.
    func refuseExec() {
        transaction.close()
        append(.exec, input.lastActivity, .exec(nil))
    }

    /// Begins the EXEC at the head of the queue, alone or with a batch. Returns false if it has to wait.
    func startExec() -> Bool {
        if case .planned(let execution, let queued) = replies[headNumber].state, let outcome = execution.outcome {
            _ = replies.start(nil)
            times.names = queued.names
            end(execution, with: outcome)
            return true
        }
        if let batch = nextBatch() { return start(batch) }
        switch replies[headNumber].state {
        case .planned(let execution, let queued):
            guard awaitWindow(bytes: queued.bytes) else { return false }
            _ = replies.start(nil)
            times.names = queued.names
            plan(execution, queued)
        case .exec(let queued):
            guard awaitWindow(bytes: queued?.bytes ?? 0) else { return false }
            _ = replies.start(nil)
            exec(queued)
        default: invariantFailure("another command was taken for an EXEC")
        }
        return true
    }

    private func exec(_ queued: QueuedTransaction?) {
        switch transaction.exec(queued, slot: headNumber, in: lacksDatabase ? nil : database) {
        case .abort(let line): answer(headNumber, .error(line))
        case .conflict: answer(headNumber, .written(nilArray))
        case .run(let execution, let queued):
            times.names = queued.names
            plan(execution, queued)
        }
    }

    private func plan(_ execution: Execution, _ queued: QueuedTransaction) {
        guard execution.plan(queued, at: services) else {
            if let eventLoop { execution.freeInSlices(by: budget.turns(on: eventLoop)) }
            return takeTurn { if self.entry != nil { self.plan(execution, queued) } }
        }
        let transaction = execution.transaction
        guard !transaction.requests.isEmpty || !transaction.checks.isEmpty else { return gather(execution, []) }
        perform(.transaction(transaction), as: .exec, slot: execution.number, askedAt: queued.slot) { result in
            self.end(execution, with: withExtendedLifetime(queued) { result })
        }
    }

    private func end(_ execution: Execution, with result: CacheResult) {
        let (number, request) = (execution.number, CacheRequest.transaction(execution.transaction))
        switch result {
        case .transacted(let done):
            execution.popped = result.poppedInTransaction
            gather(execution, done.results, to: request)
        case .checkFailed: answer(number, .written(nilArray), to: .cache(request))
        default: answer(number, .cache(result, .plain), to: .cache(request))
        }
    }

    var nilArray: LongOutput {
        LongOutput(ByteBuffer(staticString: writer.version == .three ? "_\r\n" : "*-1\r\n"))
    }

    private func gather(_ execution: Execution, _ results: [CacheResult], to request: CacheRequest? = nil) {
        execution.keep(results, in: budget)
        capture(&execution.output) { writer.array(execution.parts.count) }
        gather(execution, to: request)
    }

    private func gather(_ execution: Execution, to request: CacheRequest?) {
        guard !execution.isGathering else { return }
        execution.isGathering = true
        defer { execution.isGathering = false }
        func finish(_ body: () -> Void) {
            body()
            execution.isWaiting = false
            gather(execution, to: request)
        }
        var slice = Slice()
        while !execution.isWaiting, entry != nil, let part = execution.takePart() {
            let before = execution.output.count
            switch part {
            case .mistake(let line): capture(&execution.output) { writeError(line) }
            case .committed(let shape): write(execution.takeResult(), shape, to: &execution.output)
            case .local(let id, let command):
                if id == .script { slice.count(command, as: id) }
                var pending: EventLoopFuture<LateReply>?
                capture(&execution.output) { pending = runLocal(id, command) }
                execution.isWaiting = pending != nil
                if pending == nil { execution.weigh(id, from: before) }
                pending?.assumeIsolated().whenComplete { result in
                    finish {
                        self.capture(&execution.output) { self.write(SlotReply(result)) }
                        execution.weigh(id, from: before)
                    }
                }
            case .aboutAll(let id, let call):
                execution.isWaiting = true
                cache?.perform(call.request, as: table[id].name, scripts: scriptHost) { result in
                    finish { self.write(result, call.shape, to: &execution.output) }
                }
            }
            slice.count(bytes: execution.output.count - before)
            if slice.isFull, !execution.isWaiting, !execution.parts.isEmpty {
                execution.isWaiting = true
                takeTurn { finish {} }
            }
        }
        guard !execution.isWaiting else { return }
        let reply = SlotReply.written(execution.output)
        answer(
            execution.number,
            execution.popped.isEmpty ? reply : .popped(reply, execution.popped),
            to: request.map { .cache($0) }
        )
    }

    /// Goes on after the loop has read its sockets.
    private func takeTurn(_ slice: @escaping () -> Void) {
        guard let context else { return }
        budget.turns(on: context.eventLoop).take(slice)
    }
}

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

    /// - Parameter queued: It is nil for an EXEC with arguments.
    private func exec(_ queued: QueuedTransaction?) {
        let (number, watched) = (headNumber, watched)
        self.watched = WatchedKeys()
        guard let queued else {
            let reason = table[.exec].arityError.dropFirst("ERR ".count)
            return answer(number, .error("EXECABORT Transaction discarded because of: \(reason)"))
        }
        guard !queued.isAborted else {
            return answer(number, .error("EXECABORT Transaction discarded because of previous errors."))
        }
        guard !watched.isBroken else { return answer(number, .written(nilArray)) }
        times.names = queued.names
        plan(
            Execution(of: queued, number: number, checks: watched.checks, database: lacksDatabase ? nil : database),
            queued
        )
    }

    private func plan(_ execution: Execution, _ queued: QueuedTransaction) {
        var slice = Slice()
        while let (id, command) = queued.takeFirst() {
            slice.count(command, as: id)
            if id == .select { execution.database = try? command.selectedDatabase() }
            execution.parts.append(part(id, command, in: execution.database, &execution.transaction))
            guard slice.isFull, let context else { continue }
            execution.leftovers = (budget.turns(on: context.eventLoop), [])
            return takeTurn { if self.entry != nil { self.plan(execution, queued) } }
        }
        let transaction = execution.transaction
        guard !transaction.requests.isEmpty || !transaction.checks.isEmpty else { return gather(execution, []) }
        perform(.transaction(transaction), as: .exec, slot: execution.number, askedAt: queued.slot) { result in
            self.end(execution, with: withExtendedLifetime(queued) { result })
        }
    }

    /// Parses the commands of a short transaction without checks, ahead of its turn.
    func planAtOnce(_ queued: QueuedTransaction, in slot: UInt64) -> Execution {
        let execution = Execution(of: queued, number: slot, checks: [], database: database)
        while let (id, command) = queued.takeFirst() {
            execution.parts.append(part(id, command, in: database, &execution.transaction))
        }
        return execution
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

    /// Commands are parsed only now, because a moment that one names becomes the time that is left until then.
    private func part(
        _ id: CommandID,
        _ command: RESPCommand,
        in database: CacheDatabase?,
        _ transaction: inout RequestTransaction
    )
        -> Execution.Part
    {
        // An EVALSHA further on may need the script.
        if id == .script, command.count == 3, command.text(1).uppercased() == "LOAD" { _ = try? load(command) }
        guard id.has(.data) else { return .local(id, command) }
        guard let database else { return .mistake(Problem.noDatabase.line) }
        // `withArguments` is not used, because its generic result and error cost more than the parsing.
        return command.buffer.withUnsafeReadableBytes { bytes in
            do throws(RedisError) {
                let arguments = RESPArguments(bytes: bytes, slots: command.slots)
                let call = try table[id].parse(arguments, in: database, context: services)
                guard !call.request.isAboutCluster || call.request.isListing else { return .aboutAll(id, call) }
                transaction.append(call, as: id)
                return .committed(call.shape)
            } catch {
                return .mistake(error.line)
            }
        }
    }

    private func gather(_ execution: Execution, _ results: [CacheResult], to request: CacheRequest? = nil) {
        execution.results = results[...]
        execution.leftovers?.results = results
        let weight = results.reduce(0) { $0 + $1.weight }
        if weight >= RequestBudget.unit { execution.output.share = budget.overdraw(weight) }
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
        while !execution.isWaiting, entry != nil, let part = execution.parts.popFirst() {
            let before = execution.output.count
            switch part {
            case .mistake(let line): capture(&execution.output) { writeError(line) }
            case .committed(let shape):
                let result = execution.results.popFirst() ?? .failed(.unanswered)
                write(result, shape, to: &execution.output)
            case _ where execution.output.count > Execution.maxBytes:
                let text = "the answers have more than \(Execution.maxBytes) bytes; this command was not carried out"
                capture(&execution.output) { writeError(Problem(.tooLarge, text).line) }
            case .local(let id, _) where id.has(.report) && execution.reportBytes > Execution.maxReportBytes:
                let text = "a transaction may ask for \(Execution.maxReportBytes) bytes of reports about the node"
                capture(&execution.output) {
                    writeError(Problem(.tooLarge, text + "; this command was not carried out").line)
                }
            case .local(let id, let command):
                if id == .script { slice.count(command, as: id) }
                var pending: EventLoopFuture<LateReply>?
                capture(&execution.output) { pending = runLocal(id, command) }
                let weigh = { if id.has(.report) { execution.reportBytes += execution.output.count - before } }
                execution.isWaiting = pending != nil
                if pending == nil { weigh() }
                pending?.assumeIsolated().whenComplete { result in
                    finish {
                        self.capture(&execution.output) { self.write(SlotReply(result)) }
                        weigh()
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

extension SynclineLoopSupport.Slice {
    /// SCRIPT LOAD compiles its bytes, which takes far longer than to copy them.
    fileprivate mutating func count(_ command: RESPCommand, as id: CommandID) {
        count(bytes: command.buffer.readableBytes * (id == .script ? LoopTurns.bytes / ScriptStore.bytesPerSlice : 1))
    }
}

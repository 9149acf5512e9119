// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

extension RESPConnectionHandler {
    /// Begins the EXEC at the head of the queue, whose state is already "in flight". Nil stands for one with arguments.
    func exec(_ queued: QueuedTransaction?) {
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
        plan(Execution(number: number, checks: watched.checks, database: lacksDatabase ? nil : database), queued)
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
        let (number, transaction) = (execution.number, execution.transaction)
        guard !transaction.requests.isEmpty || !transaction.checks.isEmpty else { return gather(execution, []) }
        let request = CacheRequest.transaction(transaction)
        let mayLead = execution.parts.allSatisfy { $0.endsWithCommit }
        perform(request, as: .exec, slot: number, askedAt: queued.slot, mayLead: mayLead) { result in
            switch withExtendedLifetime(queued, { result }) {
            case .transacted(let done):
                execution.popped = result.poppedInTransaction
                self.gather(execution, done.results, to: request)
            case .checkFailed: self.answer(number, .written(self.nilArray), to: .cache(request))
            default: self.answer(number, .cache(result, .plain), to: .cache(request))
            }
        }
    }

    /// Returns the transaction that a later EXEC will make, if it is short and that is all that the EXEC does.
    func preview(_ queued: QueuedTransaction) -> RequestTransaction? {
        guard !queued.isAborted, queued.commands.count <= ConvoyLimits.memberRequests, watched.checks.isEmpty,
            !watched.isBroken
        else { return nil }
        var transaction = RequestTransaction(watching: [])
        for case let (id, command)? in queued.commands {
            guard id != .script, part(id, command, in: database, &transaction).endsWithCommit else { return nil }
        }
        return transaction.requests.isEmpty ? nil : transaction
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
        do {
            let call = try command.withArguments { arguments throws(RedisError) in
                try table[id].parse(arguments, in: database, context: services)
            }
            guard !call.request.isAboutCluster else { return .aboutAll(id, call) }
            transaction.append(call, as: id)
            return .committed(call.shape)
        } catch {
            return .mistake(error.line)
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

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineFormats
import SynclineLoopSupport
import SynclinePorts
import SynclineQueueCore
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

extension RESPConnectionHandler {
    /// Parses and queues what has arrived, as far as the bounds allow.
    func takeCommands() {
        var hasMore = true
        var began: NIODeadline?
        tap.refresh()
        input.holdsReads = false
        while hasMore, !isClosing, !isPushingBack {
            do throws(RESPError) {
                while hasMore, !isClosing, !isPushingBack {
                    // Each of these ways would parse a command of a MULTI, only to leave it.
                    let isQueuing = transaction.isOpen
                    if !isQueuing { takePlainCommands() }
                    guard writer.buffer.readableBytes <= Self.flushBytes || !isWritable else { break }
                    if !isQueuing, takePlainRun() || queuePlainSets() || takeRun() { continue }
                    input.holdsReads = leavesReadsInInput()
                    if input.holdsReads {
                        advance()
                        hasMore = replies.isEmpty
                        continue
                    }
                    guard let command = try input.parser.next() else {
                        hasMore = false
                        break
                    }
                    // What is left of the input belongs to a command that began to arrive later.
                    input.stopClock()
                    if gate.isScreening { screen(command) } else { accept(command) }
                    if replies.hasWaiting { replies.weighLast(bytes: command.keptBytes, in: budget) }
                    // A large write joins the line at once, so that nothing more is taken behind it.
                    if window.arrivingBytes >= CommitWindow.freeBytes { advance() }
                    if input.parser.bufferedBytes > 0 { giveWayIfDue(since: &began) }
                }
            } catch {
                // What came before the violation is good and starts as far as it may.
                hasMore = false
                advance()
                close(afterError: "ERR \(error.message)")
            }
            advance()
            if writer.buffer.readableBytes > Self.flushBytes { flush() }
        }
        if closing.isDue, !isClosing {
            closing.begin(lingering: true)
            cancelWaiting()
            advance()
        }
        if input.hasEnded, !hasMore, !isClosing {
            closing.begin()
            advance()
        }
    }

    /// Answers go out while more commands are taken from a large input.
    static let flushBytes = 256 << 10

    /// Starts the command at once where it may, and queues it otherwise.
    func accept(_ command: RESPCommand) {
        if let refusal = command.refusal { return refuse(.ping, limitLine(refusal, command)) }
        // `withArguments` is not used, because its generic result and error cost more than the parsing.
        command.buffer.withUnsafeReadableBytes { bytes in
            let arguments = RESPArguments(bytes: bytes, slots: command.slots)
            let id: CommandID
            do throws(RedisError) {
                id = try table.admit(arguments, from: transaction.isOpen ? .multi : .connection)
            } catch {
                let named = table.find(arguments[0]) ?? .ping
                return named == .exec && transaction.isOpen ? refuseExec() : refuse(named, error.line)
            }
            if let refusal = refusal(of: id) { return refuse(id, refusal) }
            window.arrivingBytes = command.keptBytes
            guard failover.admit(id) else { return refuseWithoutLease(id) }
            if id.has(.pubsub), id == .subscribe || id == .psubscribe || id == .ssubscribe || id == .pubsub,
                let opening = services.channels.opening,
                let eventLoop
            {
                return hold(command, until: opening.hop(to: eventLoop))
            }
            if case let isSample = tap.draws(), isSample || tap.isMonitored, let sender {
                tap.show(id, command, arguments, from: sender, isSample: isSample)
            }
            do {
                try accept(id, command, arguments)
            } catch {
                refuse(id, (error as? RedisError)?.line ?? error.respLine)
            }
        }
    }

    /// Returns why this connection or this node cannot take a command that the table admits.
    func refusal(of id: CommandID) -> String? {
        if isConfined, !id.has(.whileListening) {
            return "ERR Can't execute '\(table[id].name.lowercased())': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / "
                + "PING / QUIT / RESET are allowed in this context"
        }
        if id.has(.cache) {
            return cache == nil ? services.cacheRefusal : id.has(.collection) ? cache?.lackOfCollections?.line : nil
        }
        return servesAll ? nil : services.configuration.filter.refusal(ServiceSet(family: table[id].family))?.line
    }

    @inline(never) func sample(_ key: UnsafeRawBufferPointer) {
        if let sender { tap.sample([CacheKey(key, in: database)], from: sender) }
    }

    private var sender: CommandTap.Sender? {
        guard let entry, let now = eventLoop?.now else { return nil }
        let database = transaction.selected ?? database
        return CommandTap.Sender(entry: entry, principal: caller.login.name, database: database, now: now)
    }

    private func accept(_ id: CommandID, _ command: RESPCommand, _ arguments: RESPArguments) throws {
        if transaction.isOpen || !id.has([.cache, .own]), try acceptTransactional(id, command, arguments) { return }
        if id.has(.data) {
            if id == .mget || id == .exists || id == .touch, answerFromLines(arguments, as: id) { return }
            let call = try table[id].parse(arguments, in: database, context: services)
            if case .script(let script) = call.request, answerFromLines(script, as: id) { return }
            return accept(id, call)
        }
        guard let form = try id.operation(for: arguments) else { return acceptLocal(id, command) }
        if id == .queuePublish, arguments.count == 3 {
            return accept(id, try PublishOperations.plain(command), .plain(form))
        }
        switch try form.request(command, arguments, defaultTTL: services.configuration.sessionTTL) {
        case .lock(let request):
            let order = Ordering(request)
            admit(id, if: mayStart(order), else: .request(request, order, form)) { start(request, order, form) }
        case .queue(.receive(let terms)) where id == .queueSubscribe: accept(id, .stats(terms.queue), .subscribe(terms))
        case .queue(.receive(let receive)): accept(id, .receive(receive), .receive(form, receive.queue))
        case .queue(.settle(let settle)): accept(id, .settle(settle), .settle(form, settle))
        case .queue(let operation): accept(id, operation, .plain(form))
        case .take(let take): append(id, input.lastActivity, .take(take, form))
        case .token(let request): append(id, input.lastActivity, .token(request, form))
        case .cache(let request): accept(id, ParsedCommand(request.moved(to: database), as: .catalogued(id)))
        }
    }

    private func accept(_ id: CommandID, _ operation: QueueOperation, _ shape: QueueShape) {
        let order = Ordering(operation)
        admit(id, mayWrite: order.kind == .publish, if: mayStart(order), else: .operation(operation, order, shape)) {
            start(operation, order, shape)
        }
    }

    func accept(_ id: CommandID, _ call: ParsedCommand) {
        let order = Ordering(call.request)
        let mayWrite = id.has([.write, .runsScript]) && !order.mayWait
        admit(
            id,
            mayWrite: mayWrite,
            if: !awaitsBatch(call, as: id) && mayStart(order, call),
            else: .cache(call, order)
        ) { start(call, order) }
    }

    private func acceptLocal(_ id: CommandID, _ command: RESPCommand) {
        input.lastCommand = id
        if id == .select || id == .reset { selection.expectChange(before: replies.endNumber + 1) }
        guard replies.isEmpty else { return append(id, input.lastActivity, .local(command)) }
        replies.skip(1)
        startLocal(Slot(id: id, arrived: input.lastActivity, state: .inFlight(nil)), command)
    }

    /// The waiting state is made only when it is needed, because it allocates.
    @inline(__always)
    private func admit(
        _ id: CommandID,
        mayWrite: Bool = false,
        if mayStart: @autoclosure () -> Bool,
        else waiting: @autoclosure () -> Slot.State,
        start: () -> Void
    ) {
        input.lastCommand = id
        let bytes = mayWrite ? window.arrivingBytes : 0
        guard !replies.hasWaiting, mayStart(), takeWindow(bytes: bytes) else {
            return replies.append(Slot(id: id, arrived: input.lastActivity, state: waiting(), writtenBytes: bytes))
        }
        append(id, input.lastActivity, .inFlight(nil))
        // An answer that is given at once must not begin to advance from within.
        let wasAdvancing = exchange(&isAdvancing, with: true)
        start()
        isAdvancing = wasAdvancing
    }

    func refuse(_ id: CommandID, _ line: String) { refuse(id, with: .error(line)) }

    func refuse(_ id: CommandID, with reply: SlotReply) {
        transaction.abort()
        replies.append(Slot(id: id, isRefused: true, arrived: input.lastActivity, state: .answered(reply)))
    }

    func append(_ id: CommandID, _ arrived: NIODeadline, _ state: Slot.State) {
        replies.append(Slot(id: id, arrived: arrived, state: state))
    }

    /// A value and a message have limits of their own, which may be lower than that of any argument.
    private func limitLine(_ refusal: RESPError, _ command: RESPCommand) -> String {
        let id = table.find(command.text(0))
        if case .bulkTooLong = refusal, let id {
            if id.has(.cache) { return RedisError(.tooLong).line }
            let limit = UInt64(services.configuration.messageBytes)
            if table[id].family == .queue { return Problem(refused: .tooLarge(limit: limit)).line }
        }
        return (id?.has(.own) == true ? "ERR " : "LIMIT ") + refusal.message
    }
}

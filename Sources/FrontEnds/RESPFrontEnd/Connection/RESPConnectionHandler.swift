// SPDX-License-Identifier: Apache-2.0
import Logging
package import NIOCore
import Synchronization
import SynclineCacheCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives
import SynclineQueueCore
import SynclineRESP
import SynclineRedisCommands
import SynclineReplica
import SynclineServices
import SynclineTLS

/// One client connection of the RESP front end, which replies in the order of its commands.
///
/// Every command takes a slot in `replies`. Commands that go to the cluster may be in flight together when their order
/// is certain to be kept (see `Ordering`); the others start when all before them are answered. Replies are encoded
/// when their turn comes, and written once per read or batch of answers.
///
/// It stays on the channel's event loop, and keeps the socket, the order of replies and the dispatch of commands. It
/// asks `LoginState`, `CommandGate`, `TransactionState` and `FailoverPolicy` what to do, and `PushSources` writes to it
/// as a `PushTarget`.
package final class RESPConnectionHandler: ChannelDuplexHandler {
    package typealias InboundIn = ByteBuffer
    package typealias OutboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    let services: RESPServices
    let caller: Caller
    let cache: CacheCaller?
    let servesAll: Bool
    /// Whether the client has come by the port at which the node calls itself a replica.
    let isAtReplicaPort: Bool
    let slowThreshold: TimeAmount
    let table = CommandTable.shared
    var context: ChannelHandlerContext?
    /// The context's channel and loop, for which that would go through its pipeline each time.
    private(set) var socket: (any Channel)?
    private(set) var eventLoop: (any EventLoop)?
    /// The connection in the node's list, or nil if it is not active or was refused.
    var entry: ClientEntry?

    var input: ConnectionInput
    var seat = LoginState()
    var gate = CommandGate()
    var replies = ReplyQueue()
    var window = WindowShare()
    var replyMode = ReplyMode()
    var isAdvancing = false
    /// Whether it begins no command until the loop has read its other sockets.
    var isGivingWay = false
    var writer = RESPWriter()
    var readAhead = ReadAhead()
    var output = ConnectionOutput()
    var closing = Closing()
    var tally = CommandTally()
    var times = CommandTimes()
    var tap: CommandTap
    var failover: FailoverPolicy
    /// It is nil until a command concerns pushes, so that other connections pay nothing for them.
    var pushes: PushSources?
    /// The queue of the last run, whose name need not be read again.
    var lastQueue: Name?

    // MARK: The cache

    var flights = CacheFlights()
    /// Whether plain commands may be answered straight from the input, if nothing is ahead of them.
    var isPlainRead: Bool
    var selection = DatabaseSelection()
    /// The state of `CLIENT NO-TOUCH`.
    var isNoTouch = false {
        didSet { notePlainCommands() }
    }
    var transaction = TransactionState()
    /// What the present login lends to its scripts, once it has run any.
    var host: ScriptHost?
    var batches = BatchState()
    var pops = UndeliveredPops()

    init(_ services: RESPServices, _ caller: Caller, isAtReplicaPort: Bool = false) {
        self.isAtReplicaPort = isAtReplicaPort
        self.services = services
        self.caller = caller
        failover = FailoverPolicy(services.configuration.failover)
        let served = services.configuration.filter.served
        slowThreshold = services.configuration.slowLog.threshold
        servesAll = served == .all
        cache = served.contains(.cache) ? caller.cache : nil
        isPlainRead = cache != nil
        tap = CommandTap(services, cache)
        input = ConnectionInput(limits: services.configuration.limits)
    }

    var headNumber: UInt64 { replies.headNumber }
    var database: CacheDatabase { selection.database }
    var lacksDatabase: Bool { selection.isRefused }
    var isClosing: Bool { closing.hasBegun }
    var budget: RequestBudget { services.configuration.budget }

    // MARK: Channel events

    package func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        socket = context.channel
        eventLoop = context.eventLoop
        if context.channel.isActive { begin(context) }
    }

    package func handlerRemoved(context: ChannelHandlerContext) {
        end()
        self.context = nil
        socket = nil
        eventLoop = nil
    }

    package func channelActive(context: ChannelHandlerContext) {
        begin(context)
        context.fireChannelActive()
    }

    package func channelInactive(context: ChannelHandlerContext) {
        end()
        context.fireChannelInactive()
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isClosing else { return }
        let bytes = unwrapInboundIn(data)
        tally.inputBytes += bytes.readableBytes
        guard readAhead.isEmpty, !readAhead.isReading else {
            readAhead.append(bytes, budget: budget)
            return takeReadAhead()
        }
        input.append(bytes, at: context.eventLoop.now)
        takeCommands()
    }

    package func channelReadComplete(context: ChannelHandlerContext) {
        input.endRead()
        notePartialFrame()
        if gate.meter != nil, writer.buffer.readableBytes == 0 { charge() }
        flush()
        output.beginTurn()
        context.fireChannelReadComplete()
    }

    package func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable {
            output.blockedSince = nil
            if output.hasBacklog { scheduleBacklog() } else { resumeOutput() }
        } else {
            output.blockedSince = context.eventLoop.now
            scheduleReadAhead()
        }
        noteUnsentBytes()
        context.fireChannelWritabilityChanged()
    }

    package func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        switch event {
        case ConnectionEvent.unblock(let withError):
            cancelWaiting(asTimeout: !withError, failingPops: withError)
        case ConnectionEvent.drain: close(afterError: nil)
        case ConnectionEvent.failover(let change): follow(change)
        case ConnectionEvent.invalidated(let key, let principal):
            if principal == caller.login.name, caller.login.kind != .nobody { receive(invalidated: key) }
        case ConnectionEvent.loginEnded: if caller.login.ended.isFired { dismiss(Problem.loginEnded.line) }
        case ChannelEvent.inputClosed: if readAhead.isEmpty { endInput() } else { readAhead.endsInput = true }
        default: context.fireUserInboundEventTriggered(event)
        }
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        services.logger.debug("client connection failed", metadata: ["error": "\(error.inWords)"])
        context.close(promise: nil)
    }

    package func read(context: ChannelHandlerContext) {
        let mustWait = isPushingBack && !isClosing
        readAhead.isReading = mustWait && mayReadAhead
        if mustWait, !readAhead.isReading { input.withholdRead() } else { context.read() }
    }

    // MARK: Life

    private func begin(_ context: ChannelHandlerContext) {
        guard entry == nil, !isClosing else { return }
        let now = context.eventLoop.now
        input.begin(at: now)
        guard let entry = services.registry.admit(context.channel, now: now) else { return refuse(context) }
        self.entry = entry
        services.observer.connectionOpened(.resp)
        startTimer(context)
        caller.accessContext = AccessContext(services.authenticator, from: context.channel.remoteAddress)
        becomeAnonymous()
    }

    /// Says why there is no place. What the client has sent meanwhile is read and dropped for a moment, as long as not
    /// too many are being refused: closing with input unread would reset the connection and lose the reason.
    private func refuse(_ context: ChannelHandlerContext) {
        closing.begin()
        services.observer.connectionRefused()
        writer.error("ERR max number of clients reached")
        services.observer.errorReplied(.resp, code: "ERR")
        let channel = context.channel
        let place = services.refusals.take(1)
        context.writeAndFlush(wrapOutboundOut(writer.buffer)).whenComplete { _ in
            guard let place else { return channel.close(promise: nil) }
            channel.close(mode: .output, promise: nil)
            let deadline = channel.eventLoop.scheduleTask(in: .seconds(1)) { channel.close(promise: nil) }
            channel.closeFuture.whenComplete { _ in withExtendedLifetime(place) { deadline.cancel() } }
        }
    }

    /// The client has gone, so its requests leave the wait queues.
    private func end() {
        closing.end()
        input.releaseBudget()
        readAhead = ReadAhead()
        window = WindowShare()
        for charge in output.removeAll() { logIfSlow(charge) }
        transaction = TransactionState()
        seat.leave()
        charge()
        guard let entry else { return }
        self.entry = nil
        services.registry.remove(entry)
        services.observer.connectionClosed(.resp)
        tally.flush(into: services.figures)
        countCommands()
        for slot in replies.removeAll() {
            switch slot.state {
            case .inFlight(.wait(let call)): caller.cancel(call)
            case .inFlight(.pop(let wait)): wait.abandon()
            case .inFlight(.receive(let call, _)): caller.cancel(call)
            case .answered(.popped(_, let popped)): if !isSilenced { pops.noteWritten(popped) }
            case .planned(let execution, _) where !isSilenced:
                pops.noteWritten(execution.outcome?.poppedInTransaction ?? [])
            // Delivered, and never sent.
            case .answered(.queue(.received(let messages), .receive(_, let queue))):
                caller.giveBack(inParts: messages.map(\.delivery.receipt), of: queue)
            default: break
            }
        }
        putBackPops()
        endPushes()
        pushes = nil
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOPosix
import NIOSSL
import Synchronization
import SynclineRESP

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#elseif canImport(Darwin)
    import Darwin
#endif

/// How far a command had come when its connection failed it.
struct ConnectionFailure: Error {
    let message: String
    /// Whether the node may have received the command.
    var wasSent = false
    /// Whether the machine said at once that nobody listens at the address.
    var isRefusal = false
    /// Set if the cause is TLS, the login or the database.
    var code: SynclineError.Code?

    static func from(_ error: any Error) -> Self {
        error as? Self ?? Self(message: ConnectionCause.text(error), wasSent: true)
    }
}

/// One command with the promise of its answer.
struct Exchange: Sendable {
    let bytes: ByteBuffer
    let promise: EventLoopPromise<RESPValue>
    /// How long the answer may take; the connection is given up with it. nil: no limit.
    let timeout: TimeAmount?
}

/// A pipelined connection to one node. Its answers come in the order of its commands.
final class Connection: Sendable {
    let endpoint: Endpoint
    private let channel: any Channel
    /// The node's answer to `HELLO`.
    private let greeting: RESPValue?
    /// The node has said that it is leaving the cluster. Whoever acts on that clears the mark.
    let isLeaving = Atomic(false)

    private init(endpoint: Endpoint, channel: any Channel, greeting: RESPValue? = nil) {
        self.greeting = greeting
        self.endpoint = endpoint
        self.channel = channel
    }

    /// Unanswered commands of one connection; more are refused here.
    static let pipelineLimit = 4096

    /// Connects, logs in and agrees on RESP3. `onPush` is called on the event loop with what the node tells unasked.
    static func open(
        to endpoint: Endpoint,
        token: String?,
        timeout: Duration,
        greets: Bool = true,
        onPush: @escaping @Sendable ([RESPValue]) -> Void = { _ in }
    ) async throws(ConnectionFailure) -> Connection {
        let connection: Connection
        do {
            let loop = endpoint.nextLoop()
            let channel = try await endpoint.connect(on: loop, timeout: timeout) { channel in
                KeepAlive.enable(on: channel)
                return [ReplyHandler(hasToken: token != nil, onPush: onPush)]
            }
            connection = Connection(endpoint: endpoint, channel: channel)
        } catch {
            let message = "cannot connect to \(endpoint): \(ConnectionCause.text(error))"
            let code = (error as? SynclineError)?.code
            throw ConnectionFailure(message: message, isRefusal: ConnectionCause.isRefusal(error), code: code)
        }
        guard greets else { return connection }
        do {
            let greeting = try await connection.greet(token: token, timeout: timeout)
            return Connection(endpoint: endpoint, channel: connection.channel, greeting: greeting)
        } catch {
            connection.close()
            guard let refusal = error as? SynclineError else {
                throw ConnectionFailure(message: ConnectionFailure.from(error).message)
            }
            var failure = ConnectionFailure(message: "\(endpoint) refused the connection: \(refusal.message)")
            if refusal.isDenial || refusal.code == .loading { failure.code = refusal.code }
            if refusal.message.hasPrefix("this port takes TLS only") {
                failure = ConnectionFailure(message: "\(endpoint) takes only connections with TLS", code: .tlsFailed)
            }
            throw failure
        }
    }

    /// The login is a command of its own, so that HELLO also succeeds at a node that has no tokens.
    private func greet(token: String?, timeout: Duration) async throws -> RESPValue {
        if let token, case .error(let text) = try await send(Command("AUTH", token).encoded(), timeout: timeout),
            let refusal = Access.refusal(text, of: token)
        {
            throw refusal
        }
        let reply = try await send(Command("HELLO", "3").encoded(), timeout: timeout)
        if case .error(let text) = reply { throw SynclineError(serverText: text) }
        return reply
    }

    /// Closes the connection unless the node agrees, so that no command can reach database 0 instead.
    func select(database: Int, timeout: Duration) async throws(ConnectionFailure) {
        let reply: RESPValue
        do {
            reply = try await send(Command("SELECT", "\(database)").encoded(), timeout: timeout)
        } catch {
            close()
            let failure = ConnectionFailure.from(error)
            throw ConnectionFailure(message: failure.message, code: failure.code)
        }
        guard case .error(let text) = reply else { return }
        close()
        let refusal = SynclineError(serverText: text)
        let code: SynclineError.Code = refusal.isDenial || refusal.isTransient ? refusal.code : .noDatabase
        throw ConnectionFailure(message: "\(endpoint) refused database \(database): \(refusal.message)", code: code)
    }

    /// Returns nil if the node takes the requests of this service.
    func refusal(of service: Service) -> SynclineError? {
        greeting?["not_served_\(service)"]?.string.map { SynclineError(serverText: $0) }
    }

    /// Sends one command (already encoded) and waits for its answer, which may be an error value.
    func send(_ bytes: ByteBuffer, timeout: Duration?) async throws -> RESPValue {
        try await enqueue(bytes, timeout: timeout).get()
    }

    /// As `send`, without waiting: commands go out in the order of the calls.
    func enqueue(_ bytes: ByteBuffer, timeout: Duration?) -> EventLoopFuture<RESPValue> {
        let promise = channel.eventLoop.makePromise(of: RESPValue.self)
        let exchange = Exchange(bytes: bytes, promise: promise, timeout: timeout.map { TimeAmount($0) })
        channel.writeAndFlush(exchange).whenFailure { error in
            // Reached the handler before the failure: then the promise is kept by it and this does nothing.
            promise.fail(ConnectionFailure(message: "the connection is closed: \(ConnectionCause.text(error))"))
        }
        return promise.futureResult
    }

    func close() { channel.close(promise: nil) }

    func whenClosed(_ body: @escaping @Sendable () -> Void) { channel.closeFuture.whenComplete { _ in body() } }

    var isOpen: Bool { channel.isActive }
}

/// Matches answers with commands.
final class ReplyHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = Exchange
    typealias OutboundOut = ByteBuffer

    private var parser = RESPValueParser()
    private var pending = CircularBuffer<(promise: EventLoopPromise<RESPValue>, timer: Scheduled<Void>?)>()
    private let onPush: @Sendable ([RESPValue]) -> Void
    private let hasToken: Bool
    /// With TLS, a channel still takes writes for a moment after it was told to close.
    private var hasFailed = false

    init(hasToken: Bool, onPush: @escaping @Sendable ([RESPValue]) -> Void) {
        self.hasToken = hasToken
        self.onPush = onPush
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let exchange = unwrapOutboundIn(data)
        guard !hasFailed, pending.count < Connection.pipelineLimit else {
            let full = "\(pending.count) commands are already waiting on the connection"
            let failure = ConnectionFailure(message: hasFailed ? "the connection was closed" : full)
            exchange.promise.fail(failure)
            promise?.fail(failure)
            return
        }
        let timer = exchange.timeout.map { timeout in
            let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
            return context.eventLoop.scheduleTask(in: timeout) {
                let (handler, context) = bound.value
                handler.fail("the node did not answer in time", context: context)
            }
        }
        pending.append((exchange.promise, timer))
        context.write(wrapOutboundOut(exchange.bytes), promise: promise)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        parser.append(unwrapInboundIn(data))
        do {
            while let value = try parser.next() {
                if case .push(let parts) = value {
                    onPush(parts)
                    continue
                }
                // The login has ended, and the node carries out nothing that it has not answered by now.
                if hasToken, case .error(let text) = value, text.hasPrefix("NOAUTH") {
                    let message = SynclineError(serverText: text).message
                    return fail(ConnectionFailure(message: message, code: .unauthenticated), context: context)
                }
                guard let (promise, timer) = pending.popFirst() else {
                    return fail("the node sent an answer without a request", context: context)
                }
                timer?.cancel()
                promise.succeed(value)
            }
        } catch {
            fail("\(error)", context: context)
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        fail("the connection was closed", context: context)
        onPush([])
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        fail(ConnectionCause.text(error), context: context)
    }

    private func fail(_ message: String, context: ChannelHandlerContext) {
        fail(ConnectionFailure(message: message, wasSent: true), context: context)
    }

    private func fail(_ failure: ConnectionFailure, context: ChannelHandlerContext) {
        hasFailed = true
        let failed = pending
        pending.removeAll()
        for (promise, timer) in failed {
            timer?.cancel()
            promise.fail(failure)
        }
        context.close(promise: nil)
    }
}

/// Connection errors in a few words.
package enum ConnectionCause {
    /// Each address of the host refused.
    static func isRefusal(_ error: any Error) -> Bool {
        switch error {
        case let error as IOError: error.errnoCode == ECONNREFUSED
        case let error as NIOConnectionError:
            !error.connectionErrors.isEmpty && error.connectionErrors.allSatisfy { isRefusal($0.error) }
        default: false
        }
    }

    package static func text(_ error: any Error) -> String {
        switch error {
        case let error as IOError: return String(cString: strerror(error.errnoCode))
        case let error as NIOConnectionError:
            return error.connectionErrors.first.map { text($0.error) } ?? "no address was found for \(error.host)"
        case ChannelError.connectTimeout: return "the node did not answer in time"
        case ChannelError.ioOnClosedChannel, ChannelError.alreadyClosed, NIOSSLError.uncleanShutdown:
            return "it was closed"
        case let error as ConnectionFailure: return error.message
        case let error as SynclineError: return error.message
        default: return "\(error)"
        }
    }
}

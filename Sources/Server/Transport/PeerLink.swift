// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import NIOPosix
import SynclinePrimitives
import SynclineTLS
import SynclineTelemetry
import SynclineWire

/// This node's relation to one peer: the connection it dials for sending, and the one that the peer dialled.
final class PeerLink {
    private enum Dialling {
        /// Not begun, or a connection is there.
        case idle
        case waiting(Scheduled<Void>)
        case connecting
        case stopped
    }

    /// The first is dialled. After a failure the next has its turn.
    private var addresses: [PeerAddress]
    var address: PeerAddress { addresses[0] }
    private let transport: PeerTransport
    private var dialling = Dialling.idle
    private var backoff: Backoff
    private(set) var dialled: DialledConnection?
    private(set) var accepted: AcceptedConnection?
    /// The last hello whose connection ended while it waited for the link to another process to end.
    var abandonedHello: (hello: Hello, since: Instant, address: String)?
    private(set) var isConnected = false
    /// Repeated failures of the same kind are logged once.
    private var lastFailure: String?
    /// The peer has left TLS unanswered since a connection to it was last made.
    private var wasUnanswered = false

    init(addresses: [PeerAddress], transport: PeerTransport) {
        self.addresses = addresses
        self.transport = transport
        self.backoff = Backoff(min: transport.configuration.backoffMin, max: transport.configuration.backoffMax)
    }

    // MARK: - Dialling

    /// Returns whether the peer is to be looked for elsewhere than before. Connections that stand are kept.
    func move(to others: [PeerAddress]) -> Bool {
        guard others.count != addresses.count || !others.allSatisfy(addresses.contains) else { return false }
        addresses = others
        backoff.reset()
        return true
    }

    /// Dials unless a connection is there or on its way; a pending wait is cut short.
    func dial() {
        switch dialling {
        case .connecting, .stopped: return
        case .waiting(let timer): timer.cancel()
        case .idle: break
        }
        guard dialled == nil else { return }
        dialling = .connecting
        transport.metrics.connectAttempts.increment()
        let bootstrap = NIOLoopBound(transport.makeClientBootstrap(), eventLoop: transport.eventLoop)
        let (address, configuration) = (address, transport.configuration)
        let opening = configuration.tls.dial(address.name, within: TimeAmount(configuration.handshakeTimeout)) {
            bootstrap.value.connect(host: address.host, port: address.port)
        }
        opening.assumeIsolated().whenComplete { result in
            switch result {
            case .success(let opened): self.connected(opened)
            case .failure(let error): self.connectFailed(error)
            }
        }
    }

    private func connected(_ opened: PeerChannel) {
        let channel = opened.channel
        guard case .connecting = dialling else { return channel.close(promise: nil) }
        dialling = .idle
        wasUnanswered = false
        let connection = DialledConnection(opened, link: self, transport: transport)
        dialled = connection
        do {
            try channel.pipeline.syncOperations.addHandler(connection)
        } catch {
            return connection.close(.closedByPeer)
        }
        guard channel.isActive else { return connection.close(.closedByPeer) }
        connection.begin(transport.hello(to: address.id))
    }

    private func connectFailed(_ error: any Error) {
        guard case .connecting = dialling else { return }
        dialling = .idle
        let reason = LinkFailure(dialling: error)
        // A peer that stops or ends its bootstrap cuts a handshake too, but only one without TLS does so again.
        let mayBeChance = reason == .tls(.unanswered) && !exchange(&wasUnanswered, with: true)
        report(mayBeChance ? .closedByPeer : reason)
        wait(backoff.next(&transport.random))
    }

    private func wait(_ delay: Interval) {
        guard case .idle = dialling else { return }
        addresses.append(addresses.removeFirst())
        dialling = .waiting(
            transport.eventLoop.assumeIsolated().scheduleTask(in: TimeAmount(delay)) {
                // The timer has run: it is not there to be cancelled.
                if case .waiting = self.dialling { self.dialling = .idle }
                self.dial()
            }
        )
    }

    func dialledUp(_ connection: DialledConnection, _ hello: Hello) {
        transport.met(hello)
        update(nil)
    }

    func dialledEnded(_ connection: DialledConnection, wasUp: Bool, _ reason: LinkFailure) {
        guard connection === dialled else { return }
        dialled = nil
        if reason.isRejection { transport.rejected(address.id, "\(address.host):\(address.port)", reason) }
        update(reason)
        report(reason)
        if reason.needsOperator { backoff.exhaust() }
        // A link that has worked for a while is tried again at once: most often the process was restarted. One that
        // breaks as soon as it is up must not be dialled in a tight loop.
        if wasUp && connection.age(.current) >= transport.configuration.backoffMax {
            backoff.reset()
            dial()
        } else {
            wait(backoff.next(&transport.random))
        }
    }

    // MARK: - Accepting

    /// The peer's connection has passed its handshake.
    func take(_ connection: AcceptedConnection, _ hello: Hello, version: UInt16) {
        transport.met(hello)
        // Of two links from one process the older is the one that broke without this side noticing.
        accepted?.close(.replaced)
        accepted = connection
        connection.accept(
            hello,
            version: version,
            own: transport.policy.own,
            maxFrameBytes: transport.configuration.maxFrameBytes
        )
        update(nil)
        // It is evidently there: do not wait out the backoff.
        dial()
    }

    func acceptedEnded(_ connection: AcceptedConnection, _ reason: LinkFailure) {
        guard connection === accepted else { return }
        accepted = nil
        update(reason)
    }

    // MARK: - Both

    /// Whether a connection stands to another start of the peer's directory, or of a copy of it.
    func leadsToOtherProcess(than hello: Hello) -> Bool {
        [accepted?.process, dialled?.peer.map(PeerIncarnation.init)].contains {
            $0 != nil && $0 != PeerIncarnation(hello)
        }
    }

    private func update(_ reason: LinkFailure?) {
        if !isConnected, accepted != nil, let hello = dialled?.peer {
            isConnected = true
            lastFailure = nil
            transport.connected(self, PeerInfo(hello))
        } else if isConnected, accepted == nil || dialled?.peer == nil {
            isConnected = false
            transport.disconnected(self, reason ?? .closedByPeer)
        }
    }

    private func report(_ reason: LinkFailure) {
        let text = reason.description
        guard text != lastFailure, reason != .shutdown, reason != .noMember else { return }
        lastFailure = text
        transport.logger.log(
            level: reason.needsOperator ? .warning : .info,
            "there is no link to a peer",
            metadata: [
                LogKeys.peer: "\(address.name)", LogKeys.address: "\(address.host):\(address.port)",
                LogKeys.reason: "\(text)",
            ]
        )
    }

    /// Also called while a connection is being made: it is closed when it comes.
    @discardableResult
    func stop(_ reason: LinkFailure = .shutdown) -> [EventLoopFuture<Void>] {
        if case .waiting(let timer) = dialling { timer.cancel() }
        dialling = .stopped
        let channels = [dialled?.channel, accepted?.channel].compactMap { $0 }
        dialled?.close(reason)
        accepted?.close(reason)
        return channels.map(\.closeFuture)
    }

    func tick(_ now: Instant, isLate: Bool) {
        dialled?.tick(now, isLate: isLate)
        accepted?.tick(now, isLate: isLate)
    }

    /// Closes the connections whose certificate may be of an authority that was removed. Returns true if there was one.
    func renew(_ tls: TLSIdentity) -> Bool {
        let isDialledStale = dialled?.certificate.map(tls.isStale) == true
        let isAcceptedStale = accepted?.certificate.map(tls.isStale) == true
        if isAcceptedStale { accepted?.close(.authorityRemoved) }
        if isDialledStale { dialled?.close(.authorityRemoved) }
        return isDialledStale || isAcceptedStale
    }
}

// SPDX-License-Identifier: Apache-2.0
import Glibc
package import Logging
package import NIOCore
import NIOPosix
package import SynclinePlacementCore
package import SynclinePrimitives
package import SynclineReplica
import SynclineTLS
package import SynclineTelemetry
package import SynclineWire

/// The links of this node to its peers. Confined to one event loop: called there, and calls its delegate there.
///
/// Each node dials every peer. A node sends on the connections that it dialled and receives on those that it accepted,
/// so a pair of nodes has two simplex links. That needs no agreement on who dials, and a network that fails in one
/// direction only is noticed by both sides: an idle link carries a ping each `pingInterval` both ways, and a side that
/// hears nothing closes it.
///
/// Delivery is at most once: messages are lost with a connection, never doubled. A violation by the other side closes
/// that connection with a typed reason.
package final class PeerTransport {
    package let eventLoop: any EventLoop
    package let configuration: TransportConfiguration
    package weak var delegate: (any PeerTransportDelegate)?
    /// A handler that is given the asker's name, its question, and the way to answer once, now or later.
    package var onDiscovery: ((String, DiscoveryRequest, @escaping (DiscoveryAnswer) -> Void) -> Void)?
    let metrics: TransportMetrics
    let logger: Logger
    /// An observer that is told whenever the memory of peers changes, before anything is sent to such a peer or taken
    /// from it.
    private let onLearned: (PeerMemory) -> Void
    private(set) var policy: HandshakePolicy
    /// An observer that is told of each hello that has passed, and may call `setPeers` before the link is looked up.
    package var onHello: (Hello) -> Void = { _ in }
    var random: SeededRandom
    private var links: [PeerLink] = []
    private var linkOf: [NodeID: PeerLink] = [:]
    private var handshaking: [ObjectIdentifier: AcceptedConnection] = [:]
    private var listener: (any Channel)?
    private var timer: Scheduled<Void>?
    private var lastTick = Instant.zero
    private var isStopped = false
    private let rejections = LogThrottle()
    private var nextRenewal = Instant.zero

    /// - Parameters:
    ///   - own: what this node says about itself.
    ///   - peers: the other nodes; an entry for this node itself is left out.
    /// - Throws: when the hello does not fit a handshake frame.
    package init(
        eventLoop: any EventLoop,
        own: Hello,
        peers: [PeerAddress],
        memory: PeerMemory = PeerMemory(),
        onLearned: @escaping (PeerMemory) -> Void = { _ in },
        configuration: TransportConfiguration,
        metrics: TransportMetrics,
        logger: Logger
    ) throws(WireError) {
        let others = peers.filter { $0.id != own.node }
        var writer = ByteWriter()
        try Handshake.encode(own, into: &writer)
        self.eventLoop = eventLoop
        self.configuration = configuration
        self.policy = HandshakePolicy(own: own, knownNodes: others.map(\.id), memory: memory)
        self.onLearned = onLearned
        self.metrics = metrics
        self.logger = logger
        self.random = SeededRandom(seed: configuration.seed)
        setPeers(peers)
    }

    /// Makes, moves and ends links so that they lead to these nodes. A node may be listed with several addresses.
    package func setPeers(_ peers: [PeerAddress]) {
        guard !isStopped else { return }
        let wanted = Dictionary(grouping: peers.filter { $0.id != policy.own.node }, by: \.id)
        for link in links where wanted[link.address.id] == nil {
            linkOf[link.address.id] = nil
            link.stop(.noMember)
        }
        links.removeAll { wanted[$0.address.id] == nil }
        for (id, addresses) in wanted {
            if linkOf[id] == nil {
                let link = PeerLink(addresses: addresses, transport: self)
                links.append(link)
                linkOf[id] = link
            } else if linkOf[id]?.move(to: addresses) == false {
                continue
            }
            if listener != nil { linkOf[id]?.dial() }
        }
    }

    /// From level 2 on, the map says who is let in.
    package func follow(_ map: ClusterMap) { policy.follow(map) }

    func hello(to peer: NodeID) -> [UInt8] {
        var (hello, writer) = (policy.own, ByteWriter())
        hello.target = peer
        do { try Handshake.encode(hello, into: &writer) } catch { invariantFailure("a hello has outgrown its frame") }
        return writer.bytes
    }

    /// Listens, then dials every peer. The result is the port, for when 0 asked for any.
    package func start(bindHost: String, port: Int) -> EventLoopFuture<Int> {
        eventLoop.preconditionInEventLoop()
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        let acceptor = configuration.tls.map { tls in
            TLSAcceptor(tls, forPeers: true, limit: configuration.maxPendingHandshakes + links.count) {
                bound.value.refuse(plain: $0, $1)
            }
        }
        return ServerBootstrap(group: eventLoop)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelOption(.backlog, value: 128)
            .serverChannelInitializer { channel in
                // Without descriptors or memory for one more connection the next try waits a little.
                channel.eventLoop.makeCompletedFuture {
                    let backoff = AcceptBackoffHandler(shouldForwardIOErrorCaught: false) { _ in .milliseconds(100) }
                    try channel.pipeline.syncOperations.addHandler(backoff)
                }
            }
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    guard let acceptor else { return try bound.value.accept(channel, nil) }
                    try acceptor.receive(channel) { try bound.value.accept($0, $1) }
                }
            }
            .bind(host: bindHost, port: port)
            .assumeIsolated()
            .flatMapThrowing { listener in
                acceptor?.close(with: listener)
                guard !self.isStopped else {
                    listener.close(promise: nil)
                    throw LinkFailure.shutdown
                }
                self.listener = listener
                self.lastTick = .current
                self.scheduleTick()
                for link in self.links { link.dial() }
                return listener.localAddress?.port ?? port
            }
            .nonisolated()
    }

    /// Sends what fits one turn of the caller; as few writes as possible, so hand over whole batches.
    ///
    /// False when at least one message was dropped: no link, or `maxOutboundBytes` are pending. True promises nothing.
    @discardableResult
    package func send(_ messages: [PeerMessage], to peer: NodeID) -> Bool {
        eventLoop.preconditionInEventLoop()
        guard !messages.isEmpty else { return true }
        guard let connection = linkOf[peer]?.dialled, connection.isUp else {
            metrics.dropped["not_connected"].increment(by: messages.count)
            return false
        }
        return connection.send(messages)
    }

    /// Returns true when the links in both directions are up.
    package func isConnected(_ peer: NodeID) -> Bool { linkOf[peer]?.isConnected ?? false }

    package func traffic(with peer: NodeID) -> LinkTraffic {
        var traffic = LinkTraffic()
        guard let dialled = linkOf[peer]?.dialled, let accepted = linkOf[peer]?.accepted else { return traffic }
        traffic.bytes = dialled.sentBytes + accepted.receivedBytes
        traffic.roundTrip = .microseconds(UInt64(dialled.channel.tcpInfo?.tcpi_rtt ?? 0))
        return traffic
    }

    /// Bytes that wait for this peer.
    package func pendingBytes(_ peer: NodeID) -> Int { linkOf[peer]?.dialled?.pendingBytes ?? 0 }

    /// Closes everything; done when the sockets are. The delegate hears nothing more.
    package func shutdown() -> EventLoopFuture<Void> {
        eventLoop.preconditionInEventLoop()
        delegate = nil
        onDiscovery = nil
        isStopped = true
        timer?.cancel()
        var closings = links.flatMap { $0.stop() }
        for connection in handshaking.values {
            closings.append(connection.channel.closeFuture)
            connection.close(.shutdown)
        }
        handshaking.removeAll()
        if let listener {
            closings.append(listener.closeFuture)
            listener.close(promise: nil)
        }
        // They refer back to this transport.
        links.removeAll()
        linkOf.removeAll()
        metrics.connectedPeers.set(0)
        return .andAllComplete(closings, on: eventLoop)
    }

    // MARK: - Time

    /// One timer for all links. Often enough that a deadline is met to within a quarter of the ping interval.
    private func scheduleTick() {
        let interval = configuration.pingInterval / 4
        timer = eventLoop.assumeIsolated().scheduleTask(in: TimeAmount(interval)) { self.tick() }
    }

    private func tick() {
        guard !isStopped else { return }
        let now = Instant.current
        let isLate = now.since(lastTick) > configuration.pingInterval
        lastTick = now
        for link in links {
            link.tick(now, isLate: isLate)
            judgeAbandonedHello(of: link, now, isLate: isLate)
        }
        for connection in Array(handshaking.values) {
            connection.tick(now, isLate: isLate)
            if let hello = connection.waiting?.hello { received(hello, connection) }
        }
        if let tls = configuration.tls, now >= nextRenewal, links.contains(where: { $0.renew(tls) }) {
            nextRenewal = now + configuration.renewalInterval
        }
        scheduleTick()
    }
}

// MARK: - Called by the connections

extension PeerTransport {
    private func accept(_ channel: any Channel, _ certificate: PeerCertificate?) throws {
        guard !isStopped, handshaking.count < configuration.maxPendingHandshakes else {
            channel.close(promise: nil)
            let address = channel.remoteAddress?.description ?? "unknown"
            if !isStopped { rejected(nil, address, .tooManyHandshakes(limit: configuration.maxPendingHandshakes)) }
            return
        }
        let connection = AcceptedConnection((channel, certificate), transport: self)
        try channel.pipeline.syncOperations.addHandler(connection)
        handshaking[ObjectIdentifier(connection)] = connection
    }

    /// The hello of a plain peer is read only so that both logs can say who lacks TLS. Returns nil until it is whole.
    private func refuse(plain bytes: ByteBuffer, _ channel: any Channel) -> ByteBuffer? {
        let address = channel.remoteAddress?.description ?? "unknown"
        var (splitter, writer) = (FrameSplitter(maxFrameBytes: Handshake.maxFrameBytes), ByteWriter())
        splitter.append(bytes)
        do throws(WireError) {
            guard let (header, body) = try splitter.next() else { return nil }
            // A discovery request gets no answer, so its sender says hello next, and is then told why.
            let isDiscovery = header.type == .discovery
            let name =
                try isDiscovery
                ? DiscoveryFrame.decodeDiscovery(header, body: body).0
                : Handshake.decodeHello(header, body: body).nodeName
            let refusal = HandshakeRefusal.tlsRequired(name: name)
            if !isDiscovery { try Handshake.encode(.refused(refusal), into: &writer) }
            rejected(nil, address, .refused(refusal))
        } catch {
            rejected(nil, address, .violation(error))
        }
        return ByteBuffer(bytes: writer.bytes)
    }

    /// A connection says who is calling.
    func received(_ hello: Hello, _ connection: AcceptedConnection) {
        do throws(HandshakeRefusal) {
            // This comes first, because the other refusals tell something about the cluster.
            if let shown = connection.certificate, configuration.tls?.allows(shown, toBe: hello.nodeName) != true {
                throw .notCertified(name: hello.nodeName)
            }
            let version = try policy.check(hello)
            if linkOf[hello.node]?.leadsToOtherProcess(than: hello) == true {
                if connection.wait(with: hello) >= patience { throw .copy(name: hello.nodeName) }
                return
            }
            onHello(hello)
            guard let link = linkOf[hello.node] else { throw .unknownNode(name: hello.nodeName) }
            handshaking[ObjectIdentifier(connection)] = nil
            if let shown = connection.certificate { configuration.tls?.noteTaken(shown, of: hello.nodeName) }
            link.take(connection, hello, version: version)
        } catch {
            if policy.remember(hello, refusedAs: error) { onLearned(policy.memory) }
            connection.refuse(hello, error)
        }
    }

    /// The link of a process that has died ends by its silence. One that outlasts this time is alive.
    private var patience: Interval { configuration.pingInterval * (configuration.missedPings + 2) }

    /// A copy hangs up at its first refusal, but the other peers must still learn what it is.
    func abandoned(_ hello: Hello, since: Instant, address: String) {
        linkOf[hello.node]?.abandonedHello = (hello, since, address)
    }

    private func judgeAbandonedHello(of link: PeerLink, _ now: Instant, isLate: Bool) {
        guard let (hello, since, address) = link.abandonedHello.take() else { return }
        // A hello that no longer passes may be from a start of the member itself, which has come again since.
        guard (try? policy.check(hello)) != nil, link.leadsToOtherProcess(than: hello) else { return }
        guard !isLate, now.since(since) >= patience else {
            return link.abandonedHello = (hello, isLate ? now : since, address)
        }
        let refusal = HandshakeRefusal.copy(name: hello.nodeName)
        if policy.remember(hello, refusedAs: refusal) { onLearned(policy.memory) }
        rejected(nil, address, .refused(refusal))
    }

    func met(_ hello: Hello) {
        if policy.meet(hello) { onLearned(policy.memory) }
    }

    func ended(_ connection: AcceptedConnection, from peer: NodeID?, _ reason: LinkFailure) {
        handshaking[ObjectIdentifier(connection)] = nil
        if reason.isRejection { rejected(peer, connection.remoteAddress, reason) }
        if let peer { linkOf[peer]?.acceptedEnded(connection, reason) }
    }

    func rejected(_ peer: NodeID?, _ address: String, _ reason: LinkFailure) {
        metrics.rejected.increment()
        if let count = rejections.pass() {
            logger.warning(
                "a peer connection was rejected",
                metadata: [
                    LogKeys.address: "\(address)", LogKeys.reason: "\(reason)",
                    LogKeys.peer: "\(peer.flatMap { linkOf[$0]?.address.name } ?? "unknown")",
                    LogKeys.count: "\(count)",
                ]
            )
        }
        delegate?.peerRejected(peer, address: address, reason: reason)
    }

    func connected(_ link: PeerLink, _ info: PeerInfo) {
        metrics.connectedPeers.add(1)
        let isPlain = link.dialled?.certificate == nil || link.accepted?.certificate == nil
        logger.info(
            "a peer connected",
            metadata: [
                LogKeys.peer: "\(link.address.name)", LogKeys.incarnation: "\(info.incarnation)",
                "transport": isPlain ? "plain" : "tls",
            ]
        )
        delegate?.peerConnected(link.address.id, info: info)
    }

    func disconnected(_ link: PeerLink, _ reason: LinkFailure) {
        metrics.connectedPeers.add(-1)
        metrics.disconnects.increment()
        if reason != .shutdown, reason != .noMember {
            logger.warning(
                "a peer disconnected",
                metadata: [LogKeys.peer: "\(link.address.name)", LogKeys.reason: "\(reason)"]
            )
        }
        delegate?.peerDisconnected(link.address.id, reason: reason)
    }

    func tooLarge(_ peer: PeerAddress, _ error: WireError) {
        logger.error("a message was dropped", metadata: [LogKeys.peer: "\(peer.name)", LogKeys.reason: "\(error)"])
    }

    func makeClientBootstrap() -> ClientBootstrap {
        ClientBootstrap(group: eventLoop)
            .connectTimeout(TimeAmount(configuration.connectTimeout))
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            // What the kernel holds cannot be overtaken by a heartbeat: let it hold little that is not yet on its way.
            .channelOption(.tcpOption(NIOBSDSocket.Option(rawValue: TCP_NOTSENT_LOWAT)), value: 128 << 10)
            // Nor can what the channel holds; the rest waits in the link's `OutboundQueue`.
            .channelOption(.writeBufferWaterMark, value: .init(low: 128 << 10, high: 256 << 10))
    }
}

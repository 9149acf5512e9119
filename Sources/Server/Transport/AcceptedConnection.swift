// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclinePrimitives
import SynclineReplica
import SynclineTLS
import SynclineTelemetry
import SynclineWire

/// The receiving side of a link: a connection that a peer dialled. Messages come in; only pings go out.
final class AcceptedConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum State {
        /// → open, asked, closed
        case handshaking
        /// → closed: by the asker once it has its answer, or when the time for a handshake is up.
        case asked
        /// → closed
        case open(NodeID)
        case closed
    }

    let channel: any Channel
    /// The peer's certificate, or nil on a plain connection.
    let certificate: PeerCertificate?
    private let transport: PeerTransport
    private var state = State.handshaking
    private var clock = LinkClock(now: .current)
    private(set) var receivedBytes = 0
    private var splitter: FrameSplitter
    /// Decoded in this pass of reading.
    private var received: [PeerMessage] = []
    /// The start of the peer's directory whose process has dialled.
    private(set) var process: PeerIncarnation?
    /// A hello that has no answer yet, because another process of its node is still connected.
    private(set) var waiting: (hello: Hello, since: Instant)?

    init(_ opened: PeerChannel, transport: PeerTransport) {
        (channel, certificate) = opened
        self.transport = transport
        splitter = FrameSplitter(maxFrameBytes: transport.configuration.maxFirstFrameBytes)
    }

    private var peer: NodeID? { if case .open(let peer) = state { peer } else { nil } }

    var remoteAddress: String { channel.remoteAddress?.description ?? "unknown" }

    func channelActive(context: ChannelHandlerContext) { clock = LinkClock(now: .current) }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if case .closed = state { return }
        let bytes = unwrapInboundIn(data)
        clock.didRead(.current)
        transport.metrics.bytes.received.increment(by: bytes.readableBytes)
        receivedBytes += bytes.readableBytes
        splitter.append(bytes)
        do throws(WireError) {
            while let frame = try splitter.next() {
                switch state {
                case .handshaking where frame.header.type == .discovery:
                    answer(try DiscoveryFrame.decodeDiscovery(frame.header, body: frame.body))
                case .asked: throw .unexpectedFrame(frame.header.type)
                case .handshaking: transport.received(try Handshake.decodeHello(frame.header, body: frame.body), self)
                case .open:
                    try PeerFrame.decode(frame.header, body: frame.body, into: &received)
                    // Pings are not counted, on the sending side neither.
                    if !frame.body.isEmpty { transport.metrics.frames.received.increment() }
                case .closed: return
                }
            }
        } catch {
            close(.violation(error))
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        guard case .open(let peer) = state, !received.isEmpty else { return }
        var messages = exchange(&received, with: [])
        transport.metrics.messages.received.increment(by: messages.count)
        transport.delegate?.peerMessages(messages, from: peer)
        messages.clear(keeping: DialledConnection.keptBytes)
        received = messages
    }

    func channelInactive(context: ChannelHandlerContext) { close(.closedByPeer) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { close(LinkFailure(caught: error)) }

    /// The hello was good: answer it and take messages from here on.
    func accept(_ hello: Hello, version: UInt16, own: Hello, maxFrameBytes: Int) {
        guard case .handshaking = state else { return }
        state = .open(hello.node)
        (process, waiting) = (PeerIncarnation(hello), nil)
        splitter.maxFrameBytes = maxFrameBytes
        write(.accepted(version: version, own))
    }

    /// Returns how long the hello has waited while this loop was running.
    func wait(with hello: Hello) -> Interval {
        let since = waiting?.since ?? .current
        waiting = (hello, since)
        return Instant.current.since(since)
    }

    private func answer(_ question: (name: String, discovery: DiscoveryRequest)) {
        state = .asked
        let own = transport.policy.own.nodeName
        func reply(_ answer: DiscoveryAnswer) {
            guard case .asked = state, let bytes = try? DiscoveryFrame.encode(answer, from: own) else { return }
            write(bytes)
        }
        if let certificate, transport.configuration.tls?.allows(certificate, toBe: question.name) != true {
            reply(.declined("\(HandshakeRefusal.notCertified(name: question.name))"))
            return close(.refused(.notCertified(name: question.name)))
        }
        guard let onDiscovery = transport.onDiscovery else { return reply(.declined("it is starting or stopping")) }
        onDiscovery(question.name, question.discovery, reply)
    }

    /// Tells the peer why before closing. A node that joins learns its cluster's id from such a refusal.
    func refuse(_ hello: Hello, _ refusal: HandshakeRefusal) {
        // An empty node has nothing against the member that dials it. It is just not there yet.
        if refusal == .wrongCluster(own: Handshake.noCluster) { return close(.shutdown) }
        if case .wrongCluster(let id) = refusal, hello.clusterID == Handshake.noCluster {
            write(.refused(transport.configuration.restoreID.map { .restored(cluster: id, restoreID: $0) } ?? refusal))
            return close(.clusterAsked)
        }
        write(.refused(refusal))
        close(.refused(refusal))
    }

    private func write(_ reply: HelloReply) {
        var writer = ByteWriter()
        do {
            try Handshake.encode(reply, into: &writer)
        } catch {
            // Our own hello was encoded once when the transport was made.
            invariantFailure("a handshake reply does not fit its frame: \(error)")
        }
        write(writer.bytes)
    }

    private func write(_ bytes: [UInt8]) {
        clock.didWrite(.current)
        transport.metrics.bytes.sent.increment(by: bytes.count)
        channel.writeAndFlush(channel.allocator.buffer(bytes: bytes), promise: nil)
    }

    func tick(_ now: Instant, isLate: Bool) {
        if isLate {
            clock.forgive(now)
            waiting?.since = now
        }
        if case .closed = state { return }
        switch clock.duty(now, isHandshaking: peer == nil, transport.configuration) {
        case .none: break
        case .ping: if channel.isWritable { write(PeerFrame.ping) }
        case .close(let reason): close(reason)
        }
    }

    func close(_ reason: LinkFailure) {
        if case .closed = state { return }
        let peer = peer
        if let (hello, since) = waiting { transport.abandoned(hello, since: since, address: remoteAddress) }
        (state, received, waiting) = (.closed, [], nil)
        channel.close(promise: nil)
        transport.ended(self, from: peer, reason)
    }
}

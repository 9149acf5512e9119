// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineTLS
import SynclineTelemetry
import SynclineWire

/// The sending side of a link: a connection that this node dialled. Messages go out; only pings come in.
final class DialledConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum State {
        /// Hello sent. → up, closed
        case handshaking
        /// → closed
        case up(Hello)
        case closed
    }

    /// The most that each buffer of a link keeps between two uses.
    static let keptBytes = 256 << 10
    /// The size up to which a frame is not counted as pending. The channel's water mark bounds all of those together.
    private static let smallBytes = 16 << 10

    let channel: any Channel
    private var context: ChannelHandlerContext?
    private var scratch = ByteWriter()
    private var smallFrame = ByteBuffer()
    /// The peer's certificate, or nil on a plain connection.
    let certificate: PeerCertificate?
    private let link: PeerLink
    private let transport: PeerTransport
    private var state = State.handshaking {
        didSet { isUp = peer != nil }
    }
    private var clock = LinkClock(now: .current)
    private var splitter = FrameSplitter(maxFrameBytes: Handshake.maxFrameBytes)
    private var queue = OutboundQueue()
    /// Given to the channel and not yet to the system.
    private var bytesInChannel = 0
    private(set) var sentBytes = 0

    init(_ opened: PeerChannel, link: PeerLink, transport: PeerTransport) {
        (channel, certificate) = opened
        self.link = link
        self.transport = transport
    }

    /// The peer's hello once the handshake is done.
    var peer: Hello? {
        if case .up(let hello) = state { return hello }
        return nil
    }

    /// Whether there is a `peer`. It is stored, because a look at the state copies the hello.
    private(set) var isUp = false

    var pendingBytes: Int { queue.bytes + bytesInChannel }

    func age(_ now: Instant) -> Interval { clock.age(now) }

    func begin(_ hello: [UInt8]) {
        write(OutboundQueue.Frame(bytes: hello, messages: 0))
        channel.flush()
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if case .closed = state { return }
        let bytes = unwrapInboundIn(data)
        clock.didRead(.current)
        transport.metrics.bytes.received.increment(by: bytes.readableBytes)
        splitter.append(bytes)
        do throws(WireError) {
            while let frame = try splitter.next() {
                switch state {
                case .handshaking: handshake(try Handshake.decodeReply(frame.header, body: frame.body))
                case .up:
                    guard try PeerFrame.decode(frame.header, body: frame.body).isEmpty else {
                        return close(.unexpectedMessages)
                    }
                case .closed: return
                }
            }
        } catch {
            close(.violation(error))
        }
    }

    private func handshake(_ reply: HelloReply) {
        do throws(HandshakeRefusal) {
            let (_, hello) = try transport.policy.check(reply, from: link.address.id)
            guard !link.leadsToOtherProcess(than: hello) else { return close(.otherProcess) }
            state = .up(hello)
            link.dialledUp(self, hello)
        } catch {
            if case .refused = reply { close(.refusedByPeer(error)) } else { close(.refused(error)) }
        }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) { drain() }

    func channelInactive(context: ChannelHandlerContext) { close(.closedByPeer) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { close(LinkFailure(caught: error)) }

    /// False when at least one message was dropped.
    func send(_ messages: [PeerMessage]) -> Bool {
        guard case .up = state else { return false }
        if queue.isEmpty, channel.isWritable, let isComplete = sendInOrder(messages) { return isComplete }
        // Heartbeats and votes must not wait behind what fills the socket.
        var isComplete = true
        for lane in OutboundQueue.Lane.allCases {
            for frame in encode(messages.filter { $0.lane == lane }, &isComplete)
            where !enqueue(frame, in: lane) { isComplete = false }
        }
        drain()
        return isComplete
    }

    /// Returns nil, and sends nothing, if a message is too large or a frame with several lanes might have to wait.
    private func sendInOrder(_ messages: [PeerMessage]) -> Bool? {
        let (limit, room) = (transport.configuration.maxFrameBytes, transport.configuration.maxOutboundBytes)
        defer { scratch.bytes.clear(keeping: Self.keptBytes) }
        do { try PeerFrame.encode(messages, into: &scratch, maxFrameBytes: limit) } catch { return nil }
        if scratch.count <= min(Self.smallBytes, limit, room - bytesInChannel), let context {
            smallFrame.clear()
            smallFrame.writeBytes(scratch.bytes)
            count(bytes: scratch.count, messages: messages.count)
            context.writeAndFlush(NIOAny(smallFrame), promise: nil)
            return true
        }
        guard let frames = try? FrameBatch.cut(scratch.bytes, messages: messages.count, maxFrameBytes: limit),
            let lane = messages.last?.lane, frames.count == 1 || messages.allSatisfy({ $0.lane == lane })
        else { return nil }
        defer { drain() }
        return frames.count { !enqueue($0, in: lane) } == 0
    }

    private func count(bytes: Int, messages: Int) {
        clock.didWrite(.current)
        sentBytes += bytes
        transport.metrics.bytes.sent.increment(by: bytes)
        transport.metrics.messages.sent.increment(by: messages)
        if messages > 0 { transport.metrics.frames.sent.increment() }
    }

    private func enqueue(_ frame: OutboundQueue.Frame, in lane: OutboundQueue.Lane) -> Bool {
        let reserve = lane == .urgent ? transport.configuration.urgentReserveBytes : 0
        guard pendingBytes + frame.bytes.count <= transport.configuration.maxOutboundBytes + reserve else {
            transport.metrics.dropped["too_much_pending"].increment(by: frame.messages)
            return false
        }
        queue.append(frame, to: lane)
        transport.metrics.pendingBytes.add(frame.bytes.count)
        return true
    }

    private func encode(_ messages: [PeerMessage], _ isComplete: inout Bool) -> [OutboundQueue.Frame] {
        guard !messages.isEmpty else { return [] }
        let limit = transport.configuration.maxFrameBytes
        if let frames = try? FrameBatch.encode(messages, maxFrameBytes: limit) { return frames }
        // One of them is too large. Each by itself then: the others are sent.
        var frames: [OutboundQueue.Frame] = []
        for message in messages {
            do {
                frames += try FrameBatch.encode([message], maxFrameBytes: limit)
            } catch {
                isComplete = false
                transport.metrics.dropped["too_large"].increment()
                transport.tooLarge(link.address, error)
            }
        }
        return frames
    }

    /// Gives the channel frames as long as it takes them.
    private func drain() {
        guard case .up = state else { return }
        var wrote = false
        while channel.isWritable, let frame = queue.popFirst() {
            transport.metrics.pendingBytes.add(-frame.bytes.count)
            write(frame)
            wrote = true
            // The channel does not count what NIOSSL holds unflushed, and would take the whole queue.
            if certificate != nil { channel.flush() }
        }
        if wrote { channel.flush() }
    }

    private func write(_ frame: OutboundQueue.Frame) {
        let count = frame.bytes.count
        let metrics = transport.metrics
        self.count(bytes: count, messages: frame.messages)
        bytesInChannel += count
        metrics.pendingBytes.add(count)
        let written = channel.eventLoop.makePromise(of: Void.self)
        written.futureResult.assumeIsolated().whenComplete { _ in
            self.bytesInChannel -= count
            metrics.pendingBytes.add(-count)
        }
        channel.write(channel.allocator.buffer(bytes: frame.bytes), promise: written)
    }

    func tick(_ now: Instant, isLate: Bool) {
        if isLate { clock.forgive(now) }
        if case .closed = state { return }
        switch clock.duty(now, isHandshaking: peer == nil, transport.configuration) {
        case .none: break
        case .ping:
            // While bytes wait, they say as much as a ping would.
            guard pendingBytes == 0 else { return }
            write(OutboundQueue.Frame(bytes: PeerFrame.ping, messages: 0))
            channel.flush()
        case .close(let reason): close(reason)
        }
    }

    func close(_ reason: LinkFailure) {
        if case .closed = state { return }
        let wasUp = isUp
        state = .closed
        transport.metrics.pendingBytes.add(-queue.bytes)
        transport.metrics.dropped["not_connected"].increment(by: queue.removeAll())
        channel.close(promise: nil)
        link.dialledEnded(self, wasUp: wasUp, reason)
    }
}

/// Encodes messages and cuts the result at the borders of its frames.
enum FrameBatch {
    static func encode(_ messages: [PeerMessage], maxFrameBytes: Int) throws(WireError) -> [OutboundQueue.Frame] {
        var writer = ByteWriter(capacity: 256)
        try PeerFrame.encode(messages, into: &writer, maxFrameBytes: maxFrameBytes)
        return try cut(writer.bytes, messages: messages.count, maxFrameBytes: maxFrameBytes)
    }

    static func cut(_ bytes: [UInt8], messages: Int, maxFrameBytes: Int) throws(WireError) -> [OutboundQueue.Frame] {
        let first = try PeerFrame.header(bytes, maxFrameBytes: maxFrameBytes)
        if first.map({ $0.bodyBytes + FrameHeader.byteCount }) == bytes.count {
            return [OutboundQueue.Frame(bytes: bytes, messages: messages)]
        }
        var frames: [OutboundQueue.Frame] = []
        var offset = 0
        while let header = try PeerFrame.header(bytes, at: offset, maxFrameBytes: maxFrameBytes) {
            let end = offset + FrameHeader.byteCount + header.bodyBytes
            // How many messages each frame holds is not known here; the first is charged with all of them.
            let count = frames.isEmpty ? messages : 0
            frames.append(OutboundQueue.Frame(bytes: Array(bytes[offset..<end]), messages: count))
            offset = end
        }
        return frames
    }
}

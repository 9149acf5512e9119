// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1

/// The handler in front of NIO's decoder, which does two things that the decoder leaves to its user.
///
/// The decoder stops for good behind an offer of another protocol, which this server declines, so it is replaced. And
/// it does not say whether the head that was too long had too long a target.
final class RequestDecoding: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = NIOAny

    /// What the decoder does behind a request.
    enum Sequel {
        case goesOn, stops
        /// The connection ends with the answer. A decoder that has stopped would keep all further input.
        case mayStop
    }

    private var limits = NIOHTTPDecoderLimitConfiguration()
    private var context: ChannelHandlerContext?
    private var decoder: ByteToMessageHandler<HTTPRequestDecoder>?
    private var firstLine = (bytes: 0, hasEnded: false)
    private var dropsInput = false
    /// The number of decoders that are being replaced. Nothing may reach them meanwhile.
    private var renewals = 0
    private var held: (input: [NIOAny], hasEnded: Bool, isReadHeld: Bool) = ([], false, false)

    init(_ configuration: any HTTPServerConfiguration) {
        limits.maxHeaderFieldSize = configuration.headerBytes
        limits.maxHeaderListSize = configuration.headerBytes
        limits.maxHeaderFieldCount = configuration.headerCount
    }

    /// The limit, if the request that is arriving has a first line beyond it.
    var exceededLimit: Int? { firstLine.bytes > limits.maxHeaderFieldSize ? limits.maxHeaderFieldSize : nil }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) { (self.context, decoder) = (nil, nil) }

    /// Adds a decoder behind the present one, which passes on what it has not read when it is removed.
    func addDecoder(to pipeline: ChannelPipeline.SynchronousOperations) throws {
        let new = ByteToMessageHandler(
            HTTPRequestDecoder(leftOverBytesStrategy: .forwardBytes, limitConfiguration: limits)
        )
        try pipeline.addHandler(new, position: decoder.map { .after($0) } ?? .last)
        decoder = new
    }

    func requestEnded(_ sequel: Sequel) {
        firstLine = (0, false)
        if sequel == .mayStop { dropsInput = true }
        guard sequel == .stops, let context else { return }
        renewals += 1
        // The decoder is in the middle of a step.
        context.eventLoop.assumeIsolated().execute {
            guard let pipeline = self.context?.pipeline.syncOperations, let old = self.decoder else { return }
            do { try self.addDecoder(to: pipeline) } catch { return context.close(promise: nil) }
            pipeline.removeHandler(old).assumeIsolated().whenComplete { _ in self.renewed() }
        }
    }

    private func renewed() {
        renewals -= 1
        guard let context else { return }
        while renewals == 0, !held.input.isEmpty { channelRead(context: context, data: held.input.removeFirst()) }
        context.fireChannelReadComplete()
        guard renewals == 0 else { return }
        if exchange(&held.hasEnded, with: false) { context.fireUserInboundEventTriggered(ChannelEvent.inputClosed) }
        if exchange(&held.isReadHeld, with: false) { context.read() }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !dropsInput else { return }
        guard renewals == 0 else { return held.input.append(data) }
        if !firstLine.hasEnded {
            unwrapInboundIn(data).withUnsafeReadableBytes { bytes in
                let end = bytes.firstIndex(of: UInt8(ascii: "\n"))
                firstLine = (firstLine.bytes + (end ?? bytes.count), end != nil)
            }
        }
        context.fireChannelRead(data)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard renewals > 0, event as? ChannelEvent == .inputClosed else {
            return context.fireUserInboundEventTriggered(event)
        }
        held.hasEnded = true
    }

    func read(context: ChannelHandlerContext) { if renewals > 0 { held.isReadHeld = true } else { context.read() } }
}

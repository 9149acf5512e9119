// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineLoopSupport
import SynclineRESP
import SynclineRedisCommands

extension RESPConnectionHandler {
    /// Whether the channel has room, and nothing waits for it but `writer`.
    var isWritable: Bool { !output.hasBacklog && socket?.isWritable ?? true }

    /// Whether the client has room for more answers. Those that it does not read must not bring more.
    var hasRoomForAnswers: Bool { writer.buffer.readableBytes <= services.configuration.outboundBytes && isWritable }

    /// Whether more waits for the client than a reader that keeps up would leave.
    var hasTooMuchUnasked: Bool {
        writer.buffer.readableBytes - output.askedBytes > services.configuration.outboundBytes
    }

    /// Flushes at once when nothing else is in flight, and otherwise at the end of the loop's turn, so that answers
    /// which arrive together leave together.
    func flushSoon() {
        guard !input.isReading else { return }
        if !replies.hasInFlight { return flush() }
        if writer.buffer.readableBytes > 0 { schedulePushFlush() }
    }

    func flush() {
        guard let context, writer.buffer.readableBytes > 0, !closing.isMuted else { return }
        guard isWritable else {
            noteUnsentBytes()
            if hasTooMuchUnasked { cutOff("reads too slowly") }
            return
        }
        // Gone from the writer before the channel has it: the channel may become writable while it takes this, and that
        // calls here again. A large storage is released, another is used again once the socket took it all.
        let unsent = takeOutput()
        guard output.fitsTurn(unsent.readableBytes) else { return postpone(LongOutput(unsent)) }
        if unsent.readableBytes < RequestBudget.unit {
            context.writeAndFlush(wrapOutboundOut(unsent), promise: nil)
        } else {
            let share = budget.overdraw(unsent.readableBytes)
            context.writeAndFlush(wrapOutboundOut(unsent)).whenComplete { _ in withExtendedLifetime(share) {} }
        }
        if writer.buffer.capacity == 0, unsent.capacity <= 64 << 10 {
            // A second owner would make it allocate anew.
            writer.buffer = consume unsent
            writer.buffer.clear()
        }
        // What was held back until there is room again.
        if replies.hasWaiting { advance() }
    }

    func takeOutput() -> ByteBuffer {
        output.resetAsked()
        if channels?.heldBytes == 0 { channels?.backlog = Reservation() }
        let unsent = exchange(&writer.buffer, with: ByteBuffer())
        charge(sent: unsent.readableBytes)
        return unsent
    }

    private func charge(sent bytes: Int) {
        if !pops.isEmpty { pops.send(to: peer) }
        tally.flush(into: services.figures, outputBytes: bytes)
        guard gate.meter != nil else { return }
        gate.spend(bytes: bytes)
        charge()
    }

    /// Goes on with everything that waited for room in the channel.
    func resumeOutput() {
        guard let context else { return }
        replies.resumedAt = context.eventLoop.now
        flush()
        advance()
        resume()
        pushes?.subscriptions?.pumpAll()
        // What the answers that were held back have left.
        if isWritable { flush() }
    }

    // MARK: Long output

    /// Writes the answer to the command that has just left the queue.
    func write(_ unsent: consuming LongOutput) {
        guard unsent.count > LongOutput.copiedBytes else {
            return output.countAsked(unsent.move(.max, to: &writer.buffer))
        }
        guard !isSilenced, !closing.isMuted else { return }
        if writer.buffer.readableBytes > 0 { postpone(LongOutput(takeOutput())) }
        charge(sent: unsent.count)
        postpone(unsent)
        output.hasPostponedAnswer = output.hasBacklog
    }

    private func postpone(_ unsent: consuming LongOutput) {
        guard entry != nil else { return }
        output.append(unsent, budget: budget)
        scheduleBacklog()
    }

    func scheduleBacklog() {
        guard let context, output.schedule() else { return }
        budget.turns(on: context.eventLoop).take(sendPiece)
    }

    private func sendPiece() {
        output.beginScheduledTurn()
        guard let context, context.channel.isWritable, output.hasBacklog else { return }
        let began = context.eventLoop.now
        let piece = output.takePiece()
        times.countedUntil = context.eventLoop.now
        let took = times.countedUntil - began
        if let id = output.charge(took) { tally.count(id, calls: 0, took: took, in: services.figures) }
        if piece.readableBytes > 0 {
            context.writeAndFlush(wrapOutboundOut(piece), promise: nil)
        } else if let charge = output.removeFirst() {
            tally.flush(into: services.figures)
            logIfSlow(charge)
        }
        if output.hasBacklog { scheduleBacklog() } else { resumeOutput() }
    }
}

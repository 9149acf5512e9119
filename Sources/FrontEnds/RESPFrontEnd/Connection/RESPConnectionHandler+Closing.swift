// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCatalogue
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

extension RESPConnectionHandler {
    /// Takes no more commands, cancels what waits and closes once everything in flight is answered.
    func close(afterError line: String?) {
        guard !isClosing else { return }
        closing.begin(lingering: line != nil)
        // What was queued but not started was never begun and stays so, unless a batch has taken it.
        replies.removeWaiting(from: batches.end)
        if let line { append(.quit, input.lastActivity, .answered(.fatal(line))) }
        cancelWaiting()
        advance()
    }

    /// The client sends no more. It may still read, so everything that was received is answered before the connection
    /// closes. One that has died looks the same, so whatever waits for others leaves the wait queues at once.
    func endInput() {
        input.end()
        cancelWaiting()
        takeCommands()
    }

    /// Closes as a Redis does that goes away. What is written so far is sent, and nothing after it.
    func hangUp() {
        guard let context, !closing.isMuted else { return }
        let last = isWritable ? takeOutput() : ByteBuffer()
        closing.mute()
        replies.removeWaiting(from: batches.end)
        // The caller is in the middle of the queue, which closing empties.
        context.eventLoop.assumeIsolated().execute {
            self.context?.writeAndFlush(self.wrapOutboundOut(last), promise: nil)
            self.context?.close(promise: nil)
        }
    }

    /// No later reply may take this one's place, even if closing has begun.
    func closeUnanswered() {
        replies.removeWaiting(from: 0)
        close(afterError: nil)
    }

    func refuseWithoutLease(_ id: CommandID) {
        let text = "this node has lost touch with its cluster; nothing was done, try another node"
        refuse(id, with: .cache(.failed(Problem(.unavailable, text)), .plain))
        closing.isDue = true
    }

    /// Waits for the last answer to a client that has gone, so that the members return in their order.
    func putBackPops() {
        guard entry == nil, flights.isEmpty, !batches.isUnderWay else { return }
        for popped in pops.takeAll() { cache?.putBack(popped) }
    }

    var peer: UndeliveredPops.Peer { UndeliveredPops.Peer(of: socket, hasEnded: input.hasEnded) }

    /// Nobody may be there any more for whom to wait.
    var mustNotWait: Bool { isClosing || input.hasEnded }

    /// Everything is answered: closes when the client has been sent it. Called again while it takes too little.
    func closeNow() {
        guard !closing.isMuted else { return }
        flush()
        guard let context, writer.buffer.readableBytes == 0, !output.hasBacklog, !closing.awaitsClient else { return }
        let deadline = context.eventLoop.assumeIsolated().scheduleTask(in: services.configuration.writeTimeout) {
            self.cutOff("did not close its side")
        }
        closing.awaitClient(until: deadline)
        // An empty write is done when all before it are.
        context.writeAndFlush(wrapOutboundOut(ByteBuffer())).assumeIsolated().whenComplete { _ in self.closeBehind() }
    }

    /// Closing with input unread resets the connection, and the client loses what it has not read yet. So after an
    /// error in the middle of its input only our side is closed, and what still comes is dropped until the client
    /// closes too.
    private func closeBehind() {
        guard let context else { return }
        if !pops.isEmpty {
            let peer = peer
            pops.send(to: peer)
            if case .closing(hasAll: false) = peer {
                context.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(10)) { self.closeBehind() }
                return
            }
        }
        guard closing.lingers, !input.hasEnded, !readAhead.endsInput else { return context.close(promise: nil) }
        // Nothing that the client still says counts, so its messages are free for others.
        pushes?.endSubscriptions()
        context.close(mode: .output).assumeIsolated().whenFailure { _ in self.context?.close(promise: nil) }
        if input.releaseRead() { context.read() }
    }
}

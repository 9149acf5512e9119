// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import Synchronization
import SynclineLoopSupport
import SynclinePrimitives
import SynclineRESP
import SynclineServices
import SynclineTelemetry

extension RESPConnectionHandler {
    /// True while the client must be made to wait: too much is unanswered or unread.
    var isPushingBack: Bool {
        if gate.isHolding || isGivingWay || selection.mayChange(from: headNumber) || window.place != nil { return true }
        if replies.count >= services.configuration.pipelineDepth { return true }
        // Commands may wait for ever, so they leave half of the budget to those that run.
        if replies.commandBytes >= RequestBudget.unit, budget.used > budget.limit / 2 { return true }
        if hasRoomForAnswers { return false }
        // Celery subscribes to thousands of results before it reads any, and would miss those of an unread SUBSCRIBE.
        return channels?.reserve(backlog: writer.buffer.readableBytes) != true
    }

    private static let longestSlice = TimeAmount.milliseconds(8)

    /// Is due between two commands. Each bounds its own work, but thousands in a row may be answered at once.
    /// - Parameter began: The time of the first call in this slice.
    func giveWayIfDue(since began: inout NIODeadline?) {
        guard let eventLoop else { return }
        let now = eventLoop.now
        guard let start = began else { return began = now }
        guard now - start >= Self.longestSlice, !exchange(&isGivingWay, with: true) else { return }
        budget.turns(on: eventLoop).take { [self] in
            isGivingWay = false
            advance()
            resume()
            flush()
        }
    }

    /// Goes on where pushing back had stopped.
    func resume() {
        guard !isClosing, !isPushingBack else { return }
        if input.parser.bufferedBytes > 0 || input.hasEnded {
            takeCommands()
            notePartialFrame()
        }
        if !readAhead.isEmpty { takeReadAhead() }
        if !isPushingBack, input.releaseRead() { context?.read() }
    }

    /// Remembers since when a command has been half received. Not while input is left unread: then it is our doing.
    func notePartialFrame() {
        countPartialInput()
        if !input.parser.isWithinCommand || isPushingBack || input.holdsReads {
            input.stopClock()
        } else {
            // Not since the last input, which may have been left unread for long.
            input.startClock(context?.eventLoop.now ?? input.lastActivity)
        }
        let answered = countCommands()
        guard let entry else { return }
        entry.note(input.lastCommand, at: input.lastActivity)
        entry.description.withLock {
            $0.commands &+= answered
            $0.watches = watchCount
            transaction.describe(in: &$0)
            $0.inputBytes = input.parser.bufferedBytes + replies.commandBytes + readAhead.bytes
            $0.outputBytes = output.blockedSince == nil ? 0 : unsentBytes
        }
    }

    private var unsentBytes: Int { output.backlogBytes + writer.buffer.readableBytes + (channels?.heldBytes ?? 0) }

    /// A subscriber that does not read sends nothing either, so its entry is not renewed otherwise.
    func noteUnsentBytes() {
        let bytes = output.blockedSince == nil ? 0 : unsentBytes
        entry?.description.withLock { $0.outputBytes = bytes }
    }

    private func countPartialInput() {
        do { try input.hold(bytes: isClosing ? 0 : input.parser.bufferedBytes, in: budget) } catch {
            input.drop()
            close(afterError: error.line)
        }
    }

    /// For the node's figures; one by one it would cost every command an access to shared memory.
    @discardableResult func countCommands() -> UInt64 {
        let answered = replies.countAnswered()
        services.registry.commands.wrappingAdd(answered, ordering: .relaxed)
        return answered
    }

    func startTimer(_ context: ChannelHandlerContext) {
        let configuration = services.configuration
        let shortest = min(
            configuration.writeTimeout,
            configuration.frameTimeout,
            configuration.idleTimeout ?? .hours(1)
        )
        let period = TimeAmount.nanoseconds(max(1_000_000, min(5_000_000_000, shortest.nanoseconds / 4)))
        let timer = context.eventLoop.assumeIsolated().scheduleTask(in: period) {
            self.checkTimeouts()
            if self.entry != nil, let context = self.context { self.startTimer(context) }
        }
        closing.check(at: timer)
    }

    private func checkTimeouts() {
        guard let context, entry != nil else { return }
        let now = context.eventLoop.now
        let configuration = services.configuration
        if let since = output.blockedSince, now - since >= configuration.writeTimeout {
            return cutOff("took no output for \(configuration.writeTimeout.nanoseconds / 1_000_000) ms")
        }
        if input.isOlder(than: configuration.frameTimeout, at: now) {
            input.drop()
            return close(afterError: "ERR Protocol error: the command did not arrive whole in time")
        }
        if replies.isEmpty, now - input.lastActivity >= .seconds(5) { releaseBuffers() }
        let isIdle = replies.isEmpty && !gate.isHolding && pushes?.isEmpty != false
        if let idle = configuration.idleTimeout, isIdle, now - input.lastActivity >= idle {
            cutOff("idle for \(idle.nanoseconds / 1_000_000) ms")
        }
    }

    /// Gives back the room that the connection's longest pipeline and reply have left.
    private func releaseBuffers() {
        if writer.buffer.readableBytes == 0 { writer.buffer = ByteBuffer() }
        replies.releaseRoom()
        flights.releaseRoom()
    }

    /// Closes without another word.
    func cutOff(_ reason: String) {
        if let count = services.cutOffs.pass() {
            services.logger.info(
                "closing a client connection",
                metadata: ["client": "\(entry?.address ?? "?")", "reason": "\(reason)", "count": "\(count)"]
            )
        }
        context?.close(promise: nil)
    }
}

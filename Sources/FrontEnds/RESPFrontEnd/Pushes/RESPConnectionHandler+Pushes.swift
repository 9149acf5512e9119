// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclinePorts
import SynclineRESP
import SynclineServices

extension RESPConnectionHandler: PushTarget {
    var version: RESPVersion { writer.version }
    var rateBucket: RateBucket? { gate.meter?.bucket }
    var takesPushes: Bool { entry != nil && !isClosing }
    var bufferedBytes: Int { writer.buffer.readableBytes }
    var hasAnsweredAll: Bool { replies.isEmpty }

    @inline(__always) var tracker: KeyTracker? { pushes?.tracker }
    @inline(__always) var channels: ChannelListener? { pushes?.pubSub.listener }
    @inline(__always) var watchCount: Int { pushes?.watchCount ?? 0 }

    /// A RESP2 connection that listens could not tell a reply from a message, so little else is allowed to it.
    @inline(__always) var isConfined: Bool {
        guard case .some = channels else { return false }
        return writer.version == .two
    }

    func openPushes() -> PushSources {
        let sources = pushes ?? PushSources(self, services, caller, cache)
        // Nothing would release them after the connection's end.
        if entry != nil { pushes = sources }
        return sources
    }

    func endPushes() {
        pushes?.endAll()
        notePlainCommands()
    }

    func follow(_ change: FailoverBoard.Change) {
        if case .named(let old, let new) = change {
            pushes?.pubSub.publish(sentinel.announcement(from: old, to: new), on: Topic.failovers)
        } else if failover.closesWhenStranded(entry, isListening: channels != nil) {
            close(afterError: nil)
        }
    }

    /// Takes an invalidation that another connection has redirected to this one.
    func receive(invalidated key: CacheKey?) {
        if version == .three || pushes?.pubSub.listens(to: Topic.invalidations) == true { push(invalidated: key) }
    }

    func push(_ kind: String, _ body: (inout RESPWriter) -> Void) {
        guard takesPushes else { return }
        body(&writer)
        if hasTooMuchUnasked { cutOff("reads \(kind) too slowly") } else { schedulePushFlush() }
    }

    func deliver(_ body: (inout RESPWriter) -> Void) {
        writeAsked(body)
        schedulePushFlush()
    }

    func writeAsked(_ body: (inout RESPWriter) -> Void) {
        let before = writer.buffer.readableBytes
        body(&writer)
        output.countAsked(writer.buffer.readableBytes - before)
    }

    /// Events come in bursts: one flush at the end of the loop's turn carries them all.
    func schedulePushFlush() {
        guard !input.isReading, let context, output.scheduleFlush() else { return }
        context.eventLoop.assumeIsolated().execute {
            self.output.beginScheduledFlush()
            self.flush()
        }
    }
}

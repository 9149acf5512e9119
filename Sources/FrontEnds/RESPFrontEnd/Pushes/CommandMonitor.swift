// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclinePorts
import SynclineRESP
import SynclineServices

/// Polls all nodes for their commands, and pushes them to a connection that has sent `MONITOR`.
///
/// One poll is under way at a time. Nothing is pushed before the answer to `MONITOR`, or after the end.
final class CommandMonitor {
    private static let interval = TimeAmount.milliseconds(100)

    private let connection: any PushTarget
    private let services: RESPServices
    private let caller: Caller
    /// How far the connection has been told of each node's commands.
    private var positions: [String: UInt64] = [:]
    /// The nodes of whose silence it has been told.
    private var silentNodes: [String] = []
    private var hasEnded = false

    init(_ connection: any PushTarget, _ services: RESPServices, _ caller: Caller) {
        (self.connection, self.services, self.caller) = (connection, services, caller)
    }

    func end() { hasEnded = true }

    @discardableResult
    func poll(on loop: any EventLoop) -> EventLoopFuture<Void> {
        let activity = services.node(as: caller.accessContext).activity
        return activity.commands(from: positions, on: loop).assumeIsolated().map { [self] pages in
            guard !hasEnded, connection.takesPushes else { return }
            // The answer to MONITOR comes first.
            if !positions.isEmpty {
                let known = exchange(&silentNodes, with: pages.silentNodes)
                for node in pages.silentNodes where !known.contains(node) {
                    push(Self.note("this node does not answer, so its commands are missing", from: node))
                }
            }
            var lines: [String] = []
            for page in pages.items {
                positions[page.node] = page.item.next
                if page.item.missed > 0 {
                    push(Self.note("\(page.item.missed) commands were left out", from: page.node))
                }
                lines += page.item.lines
            }
            // Each begins with its time.
            for line in lines.sorted(by: { $0.utf8.prefix(17).lexicographicallyPrecedes($1.utf8.prefix(17)) }) {
                push(line)
            }
            loop.assumeIsolated().scheduleTask(in: Self.interval) { [self] in
                if !hasEnded { poll(on: loop) }
            }
        }.nonisolated()
    }

    private func push(_ line: String) { connection.push("the lines of MONITOR") { $0.simple(line) } }

    /// redis-py fails on a sender without a port.
    private static func note(_ text: String, from node: String) -> String {
        CommandTap.line(["\"(\(text))\""], in: .zero, from: "\(node):0")
    }
}

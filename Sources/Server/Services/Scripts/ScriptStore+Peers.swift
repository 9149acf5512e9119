// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization
import SynclinePorts
package import SynclinePrimitives

// Clients load a script on one pooled connection and call it on the next, which a balancer may lead to another node.
extension ScriptStore {
    /// A message is one of these bytes, and then a source or a digest.
    package enum Message: UInt8 {
        case loaded = 1
        case wanted = 2
        case found = 3
        case missing = 4
        case flushed = 5
    }

    /// The other nodes were asked for a script, and these have not answered.
    struct Search {
        var open: [NodeID]
        /// It is given those that have not answered by then.
        let ended: EventLoopPromise<[NodeID]>
        var isOver = false
    }

    static let patience = TimeAmount.milliseconds(100)
    static let maxSearches = 1_024

    func tellAll(_ message: Message, _ body: [UInt8] = []) {
        for node in peers?.reachable ?? [] { send(message, body, to: node) }
    }

    /// Removes the scripts of all nodes. Returns nil if there is no other node to wait for.
    package func flush(on loop: any EventLoop) -> EventLoopFuture<Void>? {
        removeAll()
        guard let peers, case let nodes = peers.awaited, !nodes.isEmpty else { return nil }
        let deadline = loop.now + .nanoseconds(Int64(peers.timeout.nanoseconds))
        // Messages keep their order, so a node that says that it lacks a script has removed its own before.
        let digest = Self.digest(Array("flush \(UInt64.random(in: 0 ... .max))".utf8))
        @Sendable func flush(_ nodes: [NodeID]) -> EventLoopFuture<Void> {
            for node in nodes { send(.flushed, [], to: node) }
            let silent =
                search(for: digest, at: nodes, on: loop) ?? loop.scheduleTask(in: Self.patience) { nodes }.futureResult
            return silent.flatMap { silent in
                let left = peers.awaited.filter(silent.contains)
                guard !left.isEmpty else { return loop.makeSucceededVoidFuture() }
                return loop.now < deadline
                    ? flush(left) : loop.makeFailedFuture(Problem.unconfirmed(by: left.map(peers.name)))
            }
        }
        return flush(nodes)
    }

    private func send(_ message: Message, _ body: [UInt8], to node: NodeID) {
        peers?.send([message.rawValue] + body, to: node)
    }

    /// Asks the other nodes for a script. Returns nil if there is nothing to wait for.
    func fetch(_ digest: String, on loop: any EventLoop) -> EventLoopFuture<Void>? {
        guard digest.utf8.count == 40, let nodes = peers?.reachable, !nodes.isEmpty else { return nil }
        return search(for: digest, at: nodes, on: loop)?.map { _ in }
    }

    /// The future has the nodes that have not answered. Returns nil if too many searches are open.
    private func search(for digest: String, at nodes: [NodeID], on loop: any EventLoop) -> EventLoopFuture<[NodeID]>? {
        let (ended, isNew): (EventLoopPromise<[NodeID]>?, Bool) = searches.withLock { searches in
            guard searches[digest] == nil, searches.count < Self.maxSearches else {
                return (searches[digest]?.ended, false)
            }
            let search = Search(open: nodes, ended: loop.makePromise())
            searches[digest] = search
            return (search.ended, true)
        }
        guard let ended, isNew else { return ended?.futureResult.hop(to: loop) }
        let timer = loop.scheduleTask(in: Self.patience) { self.update(digest) { $0.isOver = true } }
        // A loop that ends fails its timers, and a promise must not be left open.
        timer.futureResult.cascadeFailure(to: ended)
        ended.futureResult.whenComplete { _ in timer.cancel() }
        for node in nodes { send(.wanted, Array(digest.utf8), to: node) }
        return ended.futureResult
    }

    /// Takes what the store of another node has sent. A message of a later version is ignored.
    package func receive(_ bytes: [UInt8], from node: NodeID) {
        guard let message = bytes.first.flatMap(Message.init) else { return }
        let body = Array(bytes.dropFirst())
        switch message {
        case .loaded, .found:
            let digest = Self.digest(body)
            // An answer that nobody waits for any more must not bring back a script that was flushed since.
            guard !digest.isEmpty, message == .loaded || searches.withLock({ $0[digest] != nil }) else { return }
            keep(body, as: digest)
            update(digest) { $0.open = [] }
        case .wanted:
            let source = source(of: String(decoding: body, as: UTF8.self))
            send(source == nil ? .missing : .found, source ?? body, to: node)
        case .missing: update(String(decoding: body, as: UTF8.self)) { $0.open.removeAll { $0 == node } }
        case .flushed: removeAll()
        }
    }

    private func update(_ digest: String, _ change: (inout Search) -> Void) {
        let finished: Search? = searches.withLock { searches in
            guard var search = searches[digest] else { return nil }
            change(&search)
            let isOver = search.isOver || search.open.isEmpty
            searches[digest] = isOver ? nil : search
            return isOver ? search : nil
        }
        if let finished { finished.ended.succeed(finished.open) }
    }
}

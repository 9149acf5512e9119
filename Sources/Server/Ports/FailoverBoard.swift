// SPDX-License-Identifier: Apache-2.0
import Synchronization
package import SynclinePrimitives

/// The engine's word to the front end on where Redis clients should be. Any thread may use it.
package final class FailoverBoard: Sendable {
    package enum Change: Sendable, Equatable {
        /// The client addresses of the old and the new named node.
        case named(old: String, new: String)
        case stranded
    }

    private let stranded = Atomic(false)
    private let cutOff = Atomic(false)
    private let linked = Atomic(false)
    private let hasSuccessor = Atomic(false)
    private let isRequested = Atomic(false)
    private let address = Mutex<String?>(nil)
    private let leaseHolders = Mutex<[NodeID]?>(nil)
    private let listener = Mutex<@Sendable (Change) -> Void> { _ in }

    package init() {}

    /// Whether this node cannot serve, and lets its clients go.
    package var isStranded: Bool { stranded.load(ordering: .relaxed) }

    /// Whether a request that fails now may have done so because this node lacks its cluster.
    package var isCutOff: Bool { cutOff.load(ordering: .relaxed) || isStranded }

    /// Whether a majority still answers this node, as it does while disks stall.
    package var isLinked: Bool { linked.load(ordering: .relaxed) }

    /// The client address of the named node, once it is known.
    package var namedAddress: String? { address.withLock { $0 } }

    /// The nodes that have a lease. Only a node that has one itself knows them.
    package var running: [NodeID]? { leaseHolders.withLock { $0 } }

    package func listen(_ sink: @escaping @Sendable (Change) -> Void) { listener.withLock { $0 = sink } }

    /// Asks the engine to name another node. Returns false if no other could be named.
    package func requestFailover() -> Bool {
        guard hasSuccessor.load(ordering: .relaxed) else { return false }
        isRequested.store(true, ordering: .relaxed)
        return true
    }

    package func takeRequest() -> Bool { isRequested.exchange(false, ordering: .relaxed) }

    package func note(running: [NodeID]?) { leaseHolders.withLock { $0 = running } }

    package func note(hasSuccessor: Bool) { self.hasSuccessor.store(hasSuccessor, ordering: .relaxed) }

    package func note(isCutOff: Bool) { cutOff.store(isCutOff, ordering: .relaxed) }

    package func note(isLinked: Bool) { linked.store(isLinked, ordering: .relaxed) }

    package func note(isStranded: Bool) {
        if !stranded.exchange(isStranded, ordering: .relaxed), isStranded { tell(.stranded) }
    }

    package func note(namedAddress new: String) {
        if let old = address.withLock({ exchange(&$0, with: new) }), old != new { tell(.named(old: old, new: new)) }
    }

    private func tell(_ change: Change) {
        let sink = listener.withLock { $0 }
        sink(change)
    }
}

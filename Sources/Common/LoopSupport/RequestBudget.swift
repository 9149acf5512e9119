// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization

/// The memory and the loops' time that all large requests of a node share: commands and bodies that are arriving,
/// transactions, running scripts, values that are being gathered, and replies that wait for their readers.
package final class RequestBudget: Sendable {
    /// The unit of counting, so that ordinary amounts cost no access to shared memory.
    package static let unit = 64 << 10
    static let maxBytes = 2 << 30

    package let commits = CommitWindow()
    private let units: Budget
    private let loops = Mutex<[ObjectIdentifier: NIOLoopBound<LoopTurns>]>([:])

    init(bytes: Int) { units = Budget(limit: bytes / Self.unit) }

    package convenience init(memoryLimit: Int? = nil) {
        self.init(bytes: min(Self.maxBytes, (memoryLimit ?? .max) / 4))
    }

    package var limit: Int { units.limit * Self.unit }
    package var used: Int { units.used * Self.unit }

    private static let size = "(a quarter of its memory, and 2 GiB at most)"

    package var reason: String {
        "large requests and replies fill the \(limit) bytes that this node has for them \(Self.size)"
    }

    /// Says why there is no room for so many bytes.
    package func shortfall(of bytes: Int) -> Shortfall {
        guard bytes / Self.unit > units.limit else { return Shortfall(reason: reason, isTemporary: true) }
        let text = "the request needs more than the \(limit) bytes that this node has for large requests \(Self.size)"
        return Shortfall(reason: text, isTemporary: false)
    }

    package func hasRoom(for bytes: Int) -> Bool { bytes < Self.unit || bytes <= limit - used }

    /// Returns nil when not that much is left.
    package func take(_ bytes: Int) -> Budget.Part? { units.take(bytes / Self.unit) }

    /// Counts the reply to a request that has been carried out, so that later requests are refused in its place.
    package func overdraw(_ bytes: Int) -> Budget.Part { units.overdraw(bytes / Self.unit) }

    /// Call it on that loop.
    package func turns(on loop: any EventLoop) -> LoopTurns {
        if let known = loops.withLock({ $0[ObjectIdentifier(loop)] }) { return known.value }
        let made = NIOLoopBound(LoopTurns(loop), eventLoop: loop)
        loops.withLock { $0[ObjectIdentifier(loop)] = made }
        return made.value
    }
}

/// A lack of room in the budget.
package struct Shortfall: Error {
    package let reason: String
    /// Whether the request would fit if it were alone.
    package let isTemporary: Bool
}

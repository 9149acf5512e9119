// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization
import SynclineAccessCore
package import SynclineLoopSupport

/// What one principal, or one address, has spent at this node.
package final class RateBucket: Sendable {
    /// A bucket is the one word of the generic cell rate algorithm: the time at which all that was spent is paid.
    private struct Bucket: ~Copyable {
        private static let burst: Int64 = 1_000_000_000
        /// The most debt that is kept. More is forgiven, so that one huge value does not shut a principal out for
        /// hours.
        private static let longestDebt: Int64 = 30_000_000_000

        let rate: UInt64
        let paidAt = Atomic<Int64>(.min)

        /// Returns the debt in nanoseconds.
        /// - Parameter isTrial: Whether nothing is charged.
        func charge(_ amount: Int, at now: Int64, isTrial: Bool = false) -> Int64 {
            guard rate > 0 else { return 0 }
            let most = Self.burst + Self.longestDebt
            let cost = Int64(min(Double(amount) * 1e9 / Double(rate), Double(most)))
            while true {
                let old = paidAt.load(ordering: .relaxed)
                let new = min(max(old, now) + cost, now + most)
                if cost == 0 || isTrial
                    || paidAt.compareExchange(expected: old, desired: new, ordering: .relaxed).exchanged
                {
                    return max(0, new - now - Self.burst)
                }
            }
        }
    }

    let limits: Principal.Limits
    private let operations: Bucket
    private let bytes: Bucket
    private let connections: Budget?

    init(_ limits: Principal.Limits, defaults: Principal.Limits) {
        self.limits = limits
        operations = Bucket(rate: limits.operations ?? defaults.operations ?? 0)
        bytes = Bucket(rate: limits.bytes ?? defaults.bytes ?? 0)
        connections = limits.connections.flatMap { $0 == 0 ? nil : Budget(limit: Int(clamping: $0)) }
    }

    var hasRate: Bool { operations.rate > 0 || bytes.rate > 0 }

    /// The number of commands that a connection may begin between two charges, which is a hundredth of a second's
    /// worth.
    package var batch: Int { operations.rate == 0 ? 256 : Int(min(max(operations.rate / 100, 1), 256)) }

    /// Returns how long it takes until the bucket is out of debt.
    @discardableResult
    package func charge(operations count: Int = 0, bytes size: Int = 0, at now: NIODeadline) -> TimeAmount {
        let now = Int64(now.uptimeNanoseconds)
        return .nanoseconds(max(operations.charge(count, at: now), bytes.charge(size, at: now)))
    }

    /// Returns the debt for bytes that the bucket will have once so many more are charged.
    package func debt(afterBytes size: Int, at now: NIODeadline) -> TimeAmount {
        .nanoseconds(bytes.charge(size, at: Int64(now.uptimeNanoseconds), isTrial: true))
    }

    /// Returns nil if the connections are not counted.
    package func takeConnection() throws(Problem) -> Budget.Part? {
        guard let connections else { return nil }
        if let place = connections.take(1) { return place }
        let next = "close one, or raise its max_connections"
        throw Problem(.limit, "the principal already has its \(connections.limit) connections to this node; \(next)")
    }
}

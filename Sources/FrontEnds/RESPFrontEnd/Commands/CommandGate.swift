// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineServices

/// What stands between a connection's commands and their start where there are tokens or rates.
struct CommandGate {
    /// No command is held for longer, so that a client that does one thing at a time still gets to its renewals.
    static let longestHold = TimeAmount.seconds(1)

    /// The connection's meter, if a rate applies.
    var meter: RateMeter?
    /// Whether a command waits for its rate, for news of its token or for links, so that no other is taken.
    var isHolding = false
    private(set) var isScreening = false

    mutating func follow(_ accessContext: AccessContext) {
        meter = accessContext.bucket.map(RateMeter.init)
        isScreening = meter != nil || accessContext.login.kind != .unchecked
    }
}

/// The sum of what a connection spends, so that its bucket is charged once for a read from the socket.
struct RateMeter {
    let bucket: RateBucket
    /// The number of commands that may begin before the bucket is asked again.
    private(set) var quota = 0
    private var operations = 0
    private var bytes = 0

    init(_ bucket: RateBucket) { self.bucket = bucket }

    mutating func spend(operations count: Int = 0, bytes size: Int = 0) {
        quota -= count
        operations += count
        bytes += size
    }

    /// Lets a batch begin behind a command that has waited for its rate.
    mutating func resume() { quota = bucket.batch - 1 }

    /// Charges what was spent since the last call, and returns the bucket's debt.
    mutating func charge(at now: NIODeadline) -> TimeAmount {
        let debt = bucket.charge(operations: operations, bytes: bytes, at: now)
        (quota, operations, bytes) = (debt > .zero ? 0 : bucket.batch, 0, 0)
        return debt
    }
}

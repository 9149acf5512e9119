// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCatalogue
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// What stands between a connection's commands and their start where there are tokens or rates.
///
/// A client that is over its rate gets no error, because clients answer errors by trying again at once. Its next
/// command is held instead, and nothing more is read meanwhile. A connection with a meter is always screened.
struct CommandGate {
    /// How long a command has to wait for its rate.
    struct Pause {
        let end: NIODeadline
        fileprivate let clearsDebt: Bool
    }

    /// No command is held for longer, so that a client that does one thing at a time still gets to its renewals.
    static let longestHold = TimeAmount.seconds(1)
    /// Held commands wake at multiples of this many nanoseconds. Their writes then share a sync of the log, instead of
    /// each holding up other principals with one of its own. The extra wait becomes credit, so the rate stays the same.
    private static let beat: UInt64 = 100_000_000

    /// The connection's meter, if a rate applies.
    private(set) var meter: RateMeter?
    /// Whether a command waits for its rate, for news of its token or for links, so that no other is taken.
    private(set) var isHolding = false
    private(set) var isScreening = false

    mutating func follow(_ accessContext: AccessContext) {
        meter = accessContext.bucket.map(RateMeter.init)
        isScreening = meter != nil || accessContext.login.kind != .unchecked
    }

    mutating func hold() { isHolding = true }

    mutating func release() { isHolding = false }

    /// What keeps or gives back a lock or a message is free, and so is what a client says to open and test a
    /// connection.
    func classify(_ command: RESPCommand, in table: CommandTable) -> (id: CommandID?, isFree: Bool) {
        let hasMeter = meter != nil
        return command.buffer.withUnsafeReadableBytes { bytes in
            let arguments = RESPArguments(bytes: bytes, slots: command.slots)
            guard arguments.count > 0, let id = table.find(arguments[0]) else { return (nil, false) }
            guard hasMeter, id.accepts(count: arguments.count) else { return (id, false) }
            switch id {
            case .auth, .hello, .quit, .select, .nodes, .sentinel, .role: return (id, true)
            case .ping: return (id, arguments.count == 1)
            case .client:
                return (id, arguments[1].isOption("SETINFO") || arguments[1].isOption("SETNAME"))
            default: return (id, (try? id.operation(for: arguments))?.operation.isFree == true)
            }
        }
    }

    /// Pays for a command, and returns nil if it may begin at once.
    mutating func pay(bytes: Int, for caller: Caller, on loop: any EventLoop) -> Pause? {
        guard let quota = meter?.quota else { return nil }
        let debt = quota > 0 ? .zero : charge(at: caller.now)
        guard debt > .zero else {
            spend(operations: 1, bytes: bytes)
            return nil
        }
        // The command is paid for at once, so that the next connection of the bucket waits longer.
        meter?.bucket.charge(operations: 1, bytes: bytes, at: loop.now)
        let beats = ((loop.now + debt).uptimeNanoseconds + Self.beat - 1) / Self.beat
        let end = min(.uptimeNanoseconds(beats * Self.beat), loop.now + Self.longestHold)
        return Pause(end: end, clearsDebt: debt < Self.longestHold)
    }

    mutating func resume(after pause: Pause) { if pause.clearsDebt { meter?.resume() } }

    @inline(__always) mutating func spend(operations: Int = 0, bytes: Int = 0) {
        meter?.spend(operations: operations, bytes: bytes)
    }

    /// Returns the debt of the connection's bucket.
    @discardableResult @inline(__always)
    mutating func charge(at now: @autoclosure () -> NIODeadline) -> TimeAmount { meter?.charge(at: now()) ?? .zero }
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

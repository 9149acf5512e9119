// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCatalogue
import SynclinePrimitives
import SynclineRedisCommands
import SynclineServices

/// The first different commands of a transaction, for the slow log. It needs no allocation.
struct CommandNames {
    private var numbers = SIMD8<UInt16>(repeating: .max)
    private var count = 0

    @inline(__always) mutating func add(_ id: CommandID) {
        guard count < numbers.scalarCount, !any(numbers .== id.number) else { return }
        numbers[count] = id.number
        count += 1
    }

    var text: String { (0..<count).map { CommandTable.shared.commands[Int(numbers[$0])].name }.joined(separator: ",") }
}

/// A command whose answer is made piece by piece, with the time that it has taken so far.
struct CommandCharge {
    let id: CommandID
    let request: ServiceRequest?
    let names: CommandNames
    var took: TimeAmount
}

/// Gives each moment of a connection to one command, so that a pipeline behind a slow one is not slow itself.
struct CommandTimes {
    /// The moment at which the last answer was written.
    var countedUntil = NIODeadline.uptimeNanoseconds(0)
    /// The commands of the running or last EXEC.
    var names = CommandNames()
    /// The requests of the answers that wait for their turn and may prove slow.
    var suspects: [UInt64: ServiceRequest] = [:]
}

extension RESPConnectionHandler {
    func time(since arrival: NIODeadline) -> TimeAmount {
        guard let now = eventLoop?.now else { return .zero }
        return now - max(arrival, replies.resumedAt)
    }

    /// Counts commands whose answers have just been written, and returns the time that is their own.
    @discardableResult
    @inline(__always) func count(_ id: CommandID, calls: Int, since arrival: NIODeadline, isRefused: Bool = false)
        -> TimeAmount
    {
        guard calls > 0, let now = eventLoop?.now else { return .zero }
        let start = max(arrival, replies.resumedAt)
        let own = now - max(start, exchange(&times.countedUntil, with: now))
        if !isRefused { tally.count(id, calls: calls, took: own, in: services.figures) }
        services.observer.commandsFinished(
            table[id].family,
            count: calls,
            frontEnd: .resp,
            seconds: Double((now - start).nanoseconds) / 1e9
        )
        return own
    }

    /// Is due when the answer has been written. Only the slow log asks for `request`.
    func finish(_ slot: Slot, to request: @autoclosure () -> ServiceRequest? = nil) {
        let isPostponed = output.takePostponement()
        guard !slot.wasWait else {
            tally.count(slot.id, calls: Int(slot.commands), took: .zero, in: services.figures)
            return services.observer.waitFinished(table[slot.id].family, frontEnd: .resp)
        }
        let took = count(slot.id, calls: Int(slot.commands), since: slot.arrived, isRefused: slot.isRefused)
        guard isPostponed || took >= slowThreshold else { return }
        let charge = CommandCharge(id: slot.id, request: request(), names: times.names, took: took)
        if isPostponed { output.chargeLast(to: charge) } else { logIfSlow(charge) }
    }

    func logIfSlow(_ charge: CommandCharge) {
        guard charge.took >= slowThreshold, let request = charge.request else { return }
        let detail = charge.id == .exec ? charge.names.text : nil
        services.configuration.slowLog.record(
            request,
            as: table[charge.id].name,
            detail: detail,
            by: caller.accessContext,
            took: charge.took
        )
    }
}

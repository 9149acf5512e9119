// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCatalogue
import SynclinePrimitives
import SynclineRedisCommands
import SynclineServices

/// The first commands of a transaction, for the slow log. It needs no allocation.
struct CommandNames {
    /// Their numbers plus one, in ten bits each, with the last at the end.
    private var packed: UInt64 = 0

    @inline(__always) mutating func add(_ id: CommandID) {
        let next = UInt64(id.number) &+ 1
        if packed >> 50 == 0, packed & 1_023 != next { packed = packed << 10 | next }
    }

    var text: String {
        let numbers = stride(from: 50, through: 0, by: -10).map { Int(packed >> $0 & 1_023) }.filter { $0 > 0 }
        let different = numbers.enumerated().filter { numbers.firstIndex(of: $1) == $0 }.map(\.element)
        return different.map { CommandTable.shared.commands[$0 - 1].name }.joined(separator: ",")
    }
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
    func count(
        _ id: CommandID,
        of family: CommandFamily = .cache,
        calls: Int,
        since arrival: NIODeadline,
        isRefused: Bool = false
    ) -> TimeAmount {
        guard calls > 0, let now = eventLoop?.now else { return .zero }
        let start = max(arrival, replies.resumedAt)
        let own = now - max(start, exchange(&times.countedUntil, with: now))
        if !isRefused { tally.count(id, calls: calls, took: own, in: services.figures) }
        services.observer.commandsFinished(
            family,
            count: calls,
            frontEnd: .resp,
            seconds: Double((now - start).nanoseconds) / 1e9
        )
        return own
    }

    /// Is due when the answer has been written. Returns the command's time if `charge` has to follow.
    @discardableResult func finish(_ slot: Slot) -> TimeAmount? {
        let family = table[slot.id].family
        guard !slot.wasWait else {
            tally.count(slot.id, calls: Int(slot.commands), took: .zero, in: services.figures)
            services.observer.waitFinished(family, frontEnd: .resp)
            output.hasPostponedAnswer = false
            return nil
        }
        let took = count(slot.id, of: family, calls: Int(slot.commands), since: slot.arrived, isRefused: slot.isRefused)
        return output.hasPostponedAnswer || took >= slowThreshold ? took : nil
    }

    /// Logs a slow command, or leaves that to the last piece of its answer.
    @inline(never) func charge(_ id: CommandID, for request: ServiceRequest?, took: TimeAmount) {
        let charge = CommandCharge(id: id, request: request, names: times.names, took: took)
        if exchange(&output.hasPostponedAnswer, with: false) {
            output.chargeLast(to: charge)
        } else {
            logIfSlow(charge)
        }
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

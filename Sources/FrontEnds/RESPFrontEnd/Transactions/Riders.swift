// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCatalogue
import SynclineRedisCommands
import SynclineServices

/// The scripts and transactions that wait behind a connection's running one, and are offered to its convoy. They stay
/// in the queue. One that has shared the commit finds its result here in its turn, and any other then starts as usual.
struct Riders {
    private static let maxWindow = ConvoyLimits.members - 1

    /// The most to offer. It follows what the convoys take, so that a pipeline is not prepared again for each command.
    private(set) var window = maxWindow
    /// The number behind the last slot that may have been carried out.
    private(set) var end: UInt64 = 0
    private var offered: [UInt64] = []
    /// The results, the last first.
    private var results: [(slot: UInt64, result: CacheResult)] = []

    mutating func offer(_ slot: UInt64) {
        offered.append(slot)
        end = slot + 1
    }

    /// Keeps the riders' results, and returns that of the transaction before them.
    mutating func settle(_ outcome: CacheResult) -> CacheResult {
        guard !offered.isEmpty else { return outcome }
        let all = if case .convoyed(let all) = outcome { all } else { [outcome] }
        results = zip(offered, all.dropFirst()).reversed().map { (slot: $0, result: $1) }
        window = min(Self.maxWindow, results.count == offered.count ? 4 * window : all.count)
        end = results.first.map { $0.slot + 1 } ?? 0
        offered = []
        return all[0]
    }

    func isUnderWay(after slot: UInt64) -> Bool { !offered.isEmpty && slot < end }

    func hasResult(after slot: UInt64) -> Bool { !results.isEmpty && slot < end }

    mutating func takeResults() -> [(slot: UInt64, result: CacheResult)] { exchange(&results, with: []).reversed() }

    mutating func takeResult(of slot: UInt64) -> CacheResult? {
        guard results.last?.slot == slot else { return nil }
        defer { if results.isEmpty { results = [] } }
        return results.removeLast().result
    }
}

extension RESPConnectionHandler {
    /// Returns the transactions that follow at once. A connection that keeps copies has to follow each by itself.
    func offerRiders() -> [RequestTransaction] {
        guard tracker == nil, !lacksDatabase else { return [] }
        var found: [RequestTransaction] = []
        var bytes = 0
        for (number, state) in replies.waiting {
            switch state {
            case .answered, .queued: continue
            case .cache(let call, _):
                guard case .script = call.request else { return found }
                found.append(RequestTransaction(requests: [call.request]))
            case .exec(let queued?):
                bytes += queued.bytes
                guard bytes <= ConvoyLimits.bytes, let transaction = preview(queued) else { return found }
                found.append(transaction)
            default: return found
            }
            riders.offer(number)
            if found.count == riders.window { break }
        }
        return found
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCatalogue
import SynclineRedisCommands
import SynclineServices

/// The commands that wait behind a connection's running one, and are offered to its convoy. They stay in the queue. One
/// that has shared the commit finds its result here in its turn, and any other then starts as usual.
struct Riders {
    private static let maxWindow = ConvoyLimits.members - 1

    /// The most to offer. It follows what the convoys take, so that a pipeline is not prepared again for each command.
    private(set) var window = maxWindow
    /// The number behind the last slot that may have been carried out.
    private(set) var end: UInt64 = 0
    /// No plain command before this slot leads, because they were all looked at in vain.
    var examinedEnd: UInt64 = 0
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
        window = min(Self.maxWindow, results.count == offered.count ? 4 * window : results.count + 1)
        end = results.first.map { $0.slot + 1 } ?? 0
        if !results.isEmpty { examinedEnd = end }
        offered = []
        return all.first ?? outcome
    }

    func isUnderWay(after slot: UInt64) -> Bool { !offered.isEmpty && slot < end }

    func hasResult(after slot: UInt64) -> Bool { !results.isEmpty && slot < end }

    func hasResult(of slot: UInt64) -> Bool { results.last?.slot == slot }

    mutating func takeResults() -> [(slot: UInt64, result: CacheResult)] { exchange(&results, with: []).reversed() }

    mutating func takeResult(of slot: UInt64) -> CacheResult? {
        guard hasResult(of: slot) else { return nil }
        defer { if results.isEmpty { results = [] } }
        return results.removeLast().result
    }
}

extension RESPConnectionHandler {
    /// Returns the transactions that follow at once. A connection that keeps copies has to follow each by itself.
    func offerRiders(behind leader: CacheRequest, in slot: UInt64) -> [RequestTransaction] {
        guard tracker == nil, !lacksDatabase else { return [] }
        var choice = RiderChoice(behind: leader, isStrict: services.configuration.isPipelineStrict)
        // A narrow window would never show that plain commands gain.
        let window = leader.mayRide ? max(riders.window, 4 * RiderChoice.fewestCommits) : riders.window
        var bytes = 0
        for (number, id, state) in replies.waiting where number > slot {
            guard choice.foundCount < window, add(state, as: id, in: number, to: &choice, bytes: &bytes) else { break }
            if leader.mayRide { riders.examinedEnd = number + 1 }
        }
        for rider in choice.chosen { riders.offer(rider.slot) }
        return choice.chosen.map { $0.transaction }
    }

    /// Returns false if the riders end before this slot.
    private func add(
        _ state: Slot.State,
        as id: CommandID,
        in slot: UInt64,
        to choice: inout RiderChoice,
        bytes: inout Int
    ) -> Bool {
        let transaction: RequestTransaction?
        switch state {
        case .answered, .queued: return true
        case .cache(let call, _):
            switch call.request {
            case .publish: return choice.pass(message: call.request)
            case .script: transaction = RequestTransaction(requests: [call.request])
            default: transaction = RequestTransaction(pipelining: call, as: id)
            }
        case .exec(let queued?):
            bytes += queued.bytes
            transaction = bytes <= ConvoyLimits.bytes ? preview(queued) : nil
        default: return false
        }
        return transaction.map { choice.add($0, in: slot) } ?? false
    }

    /// Begins the first command that waits as a transaction with riders. Returns false, and begins nothing, if that
    /// would save too few commits.
    func lead(_ call: ParsedCommand, as id: CommandID) -> Bool {
        let slot = replies.firstWaitingNumber
        guard replies.waitingCount >= RiderChoice.fewestCommits, slot >= riders.examinedEnd, flights.hasOnlyMessages,
            let transaction = RequestTransaction(pipelining: call, as: id), let cache, let host = scriptHost,
            case let offered = offerRiders(behind: call.request, in: slot), !offered.isEmpty
        else { return false }
        _ = replies.start(nil)
        flights.begin(call.request)
        host.riders = offered
        cache.perform(.transaction(transaction), as: table[id].name, scripts: host, isUse: !isNoTouch) { outcome in
            host.riders = []
            let result = self.riders.settle(outcome)
            if case .convoyed = result { return self.launch(call, as: id, slot: slot, mayWait: false) }
            self.countWork(in: result)
            self.flights.end(call.request)
            self.answer(slot, SlotReply(result, call.shape, to: call.request), to: .cache(call.request))
        }
        return true
    }

    /// Answers the first command that waits, which has shared a commit.
    func answerRider(_ call: ParsedCommand, _ order: Ordering) {
        let slot = replies.start(order).number
        let result = takeRiderResult(of: slot) ?? .failed(.unanswered)
        answer(slot, SlotReply(result, call.shape, to: call.request), to: .cache(call.request))
    }

    func takeRiderResult(of slot: UInt64) -> CacheResult? {
        guard let result = riders.takeResult(of: slot) else { return nil }
        countWork(in: result)
        cache?.count(hits: 1)
        return result
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineServices

/// Chooses those of the commands behind a leader that gain by sharing its commit.
struct RiderChoice {
    /// A convoy over several shards keeps others from its keys for two commits, which a short pipeline is not worth.
    static let fewestCommits = 8

    private let isStrict: Bool
    private var found: [(slot: UInt64, transaction: RequestTransaction)] = []
    private var chosenCount = 0
    private var hasOnlyTransactions: Bool
    /// The commits in a row that the commands would take by themselves, and those that would wait for the last.
    private var commits = 0
    private var round = CacheFlights()
    private var isRoundClosed = false
    private var hasRoundWrite = false
    /// The messages that are passed over. Each leaves in its own turn, so that it counts its receivers at all nodes.
    private var messages = CacheFlights()

    init(behind leader: CacheRequest, isStrict: Bool) {
        self.isStrict = isStrict
        hasOnlyTransactions = !leader.mayRide
        count(leader, isWrite: !leader.mayRide || !leader.writtenKeys.isEmpty)
    }

    var foundCount: Int { found.count }
    var chosen: ArraySlice<(slot: UInt64, transaction: RequestTransaction)> { found.prefix(chosenCount) }

    /// Returns false if the transaction cannot ride, so that no later one can.
    mutating func add(_ transaction: RequestTransaction, in slot: UInt64) -> Bool {
        let request = transaction.isPipelined ? transaction.requests[0] : .transaction(transaction)
        guard messages.allows(request) else { return false }
        let isWrite = !transaction.isPipelined || !request.writtenKeys.isEmpty
        found.append((slot, transaction))
        if transaction.isPipelined { hasOnlyTransactions = false }
        count(request, isWrite: isWrite)
        // Reads at the end are better off with lines.
        if isWrite, hasOnlyTransactions || commits >= Self.fewestCommits { chosenCount = found.count }
        return true
    }

    /// Returns false if nothing may overtake the message.
    mutating func pass(message request: CacheRequest) -> Bool {
        messages.begin(request)
        count(request, isWrite: false)
        return !isStrict
    }

    private mutating func count(_ request: CacheRequest, isWrite: Bool) {
        if isRoundClosed || !round.allows(request) {
            round = CacheFlights()
            hasRoundWrite = false
        }
        isRoundClosed = isStrict || request.isAboutAll
        if !isRoundClosed { round.begin(request) }
        if isWrite, !exchange(&hasRoundWrite, with: true) { commits += 1 }
    }
}

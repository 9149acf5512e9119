// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives

/// One loop's convoys on a counter that a rival changes too, in a seeded order of events. Every hold may be lost.
struct CrowdedCounter {
    private struct Member {
        let writes: Bool
        /// The counter when the member came.
        let floor: Int
        var attempt = 1
        var seen = 0
    }

    private static let key = CacheKey("counter")

    var table = ConvoyTable()
    private var random: SeededRandom
    private var members: [Member] = []
    private var ended = 0
    /// The member that has made each number, or nil for the rival.
    private var writers: [Int?] = []
    /// The convoy under way, and the counter as its hold has read it.
    private var current: (convoy: Convoy, read: Int, hasRun: Bool)?
    private var hasJustLost = false
    private var mistake: String?

    init(seed: UInt64) { random = SeededRandom(seed: seed) }

    /// Returns the first mistake.
    mutating func run() -> String? {
        for _ in 0..<200 {
            switch random.below(8) {
            case 0: writers.append(nil)
            case 1...3:
                members.append(Member(writes: random.chance(1, in: 2), floor: writers.count))
                admit(members.count - 1)
            default: advance()
            }
        }
        while current != nil { advance() }
        let done = writers.compactMap { $0 }
        expect(Set(done).count == done.count, "a write was done twice")
        expect(ended == members.count && table.isIdle, "somebody still waits")
        return mistake
    }

    private mutating func expect(_ holds: Bool, _ text: String) { if !holds { mistake = mistake ?? text } }

    private mutating func admit(_ member: Int) {
        let ticket = ConvoyTicket(
            member: UInt64(member),
            keys: [Self.key],
            deadline: .zero + .milliseconds(1),
            timeout: .milliseconds(1),
            // Beyond that the attempt alone would have the key held.
            attempt: min(members[member].attempt, ConvoyTable.heldAttempt - 1)
        )
        if table.admit(ticket, lost: Self.key) != .waits { depart() }
    }

    private mutating func depart() {
        current = table.depart(Self.key, now: .zero).map { [read = writers.count] in ($0, read, false) }
        if let current, hasJustLost { expect(current.convoy.isClusterWide, "a contended key was not held") }
        hasJustLost = false
    }

    private mutating func advance() {
        guard var (convoy, read, hasRun) = current else { return }
        let version = CacheVersion(index: UInt64(read))
        if !hasRun { table.held(&convoy, [LineData(value: [], version: version)], now: .zero) }
        var made: [Int?] = []
        for member in convoy.tickets.map({ Int($0.member) }) {
            members[member].seen = read + made.count
            if members[member].writes { made.append(member) }
        }
        guard !made.isEmpty || convoy.needsConfirmation else { return end(convoy, .committed([], [])) }
        guard hasRun else {
            hasRun = true
            return current = (convoy, read, hasRun)
        }
        guard read == writers.count else {
            hasJustLost = true
            return end(convoy, .conflict(Self.key, isLogged: true))
        }
        if random.chance(1, in: 10) { return end(convoy, .refused) }
        writers += made
        read = writers.count
        let step = TransactionStep(Self.key, made.isEmpty ? [] : [.add(1)])
        let outcome = StepOutcome([], CacheVersion(index: UInt64(read)))
        end(convoy, random.chance(1, in: 10) ? .unknown : .committed([step], [outcome]))
    }

    private mutating func end(_ convoy: Convoy, _ ending: ConvoyTable.Ending) {
        let fate = table.end(convoy, ending)
        for number in convoy.tickets.map({ Int($0.member) }) {
            let member = members[number]
            switch fate {
            case .answered where member.writes:
                expect(writers.dropFirst(member.seen).first == number, "a lost write was answered")
            case .answered: expect(member.seen >= member.floor, "a read was stale")
            case .alone: if member.writes { writers.append(number) }
            case .unknown: break
            case .again, .later:
                members[number].attempt += 1
                admit(number)
                continue
            }
            ended += 1
        }
        depart()
    }
}

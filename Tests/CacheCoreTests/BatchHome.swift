// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

@testable import SynclineCacheCore

/// A home that runs batches of plain operations, with a log that the test applies and a follower that decodes it.
struct BatchHome {
    typealias Steps = [(key: String, operation: CacheOperation)]

    static let members = (1...3).map { CacheMember(node: NodeID(UInt64($0)), incarnation: 1) }

    var home = CacheHome()
    var stamp: UInt64 = 1_000
    var now = Instant.zero
    var refusesEntries = false
    private(set) var state = CacheState(isWrittenBack: false)
    private(set) var follower = CacheState(isWrittenBack: false)
    /// The sizes of the entries that have been applied.
    private(set) var entryBytes: [Int] = []
    private(set) var runs = 0
    private var log: [CacheCommand] = []
    private var applied = 0
    private var steps: [UInt64: Steps] = [:]
    private var listings: [UInt64] = []
    private var asked: [(member: CacheMember, key: CacheKey, gid: UInt64)] = []
    private var output: [String] = []

    private var context: HomeContext {
        HomeContext(
            store: state.store,
            now: now,
            stamp: stamp,
            index: UInt64(applied),
            nextIndex: UInt64(log.count + 1),
            takesWriteSets: true
        )
    }

    init() {
        let view = CacheView(version: 1, members: Self.members)
        step { home, context, effects in
            home.lead(term: 1)
            home.membership(view, own: Self.members[0], leaseEnd: .distantFuture, now: .zero, into: &effects)
            home.confirmed(home.ticket, context, into: &effects)
            for member in Self.members { home.receive(member, .synchronised(view: view), context, into: &effects) }
        }
    }

    /// Returns what the home has said since the last call.
    mutating func heard() -> String { exchange(&output, with: []).joined(separator: "; ") }

    func value(_ key: String) -> String? {
        follower.current(CacheKey(key))?.value.map { String(decoding: $0, as: UTF8.self) }
    }

    // MARK: Requests

    /// The answer to a batch has the counts that its operations have returned.
    mutating func batch(_ number: UInt64, _ operations: Steps, isInquiry: Bool = false) {
        steps[number] = operations
        request(.batch(CacheBatch(id: RequestID(origin: 1, number: number), floor: 1, isInquiry: isInquiry)))
    }

    /// Its answer begins with the number of keys that a page has, and that which is counted.
    mutating func listing(_ number: UInt64, then operations: Steps = []) {
        listings.append(number)
        batch(number, operations)
    }

    mutating func write(
        _ number: UInt64,
        _ key: String,
        _ operation: CacheOperation,
        token: UInt64 = 0,
        durability: CacheDurability = .replicated
    ) {
        let id = RequestID(origin: 1, number: number)
        let write = CacheWrite(
            id: id,
            floor: 1,
            operation: operation,
            durability: durability,
            held: .nothing,
            token: token
        )
        request(.write(CacheKey(key), write))
    }

    mutating func request(_ request: HomeRequest, from node: Int = 1) {
        step { $0.receive(Self.members[node - 1], request, $1, into: &$2) }
    }

    mutating func synchronise() {
        for member in Self.members { request(.synchronised(view: home.members.view), from: Int(member.node.rawValue)) }
    }

    mutating func acknowledge() {
        for (member, key, gid) in exchange(&asked, with: []) {
            step { $0.receive(member, .ack(key, gid: gid, data: nil, isKept: false), $1, into: &$2) }
        }
    }

    // MARK: The log

    mutating func endTurn() { step { home, _, effects in home.proposeGathered(into: &effects) } }

    /// Ends the turn, and applies the log at the leader and, from its bytes, at the follower.
    mutating func commit() throws {
        endTurn()
        for command in log[applied...] {
            applied += 1
            let index = UInt64(applied)
            var writer = ByteWriter()
            writer.put(command)
            entryBytes.append(writer.bytes.count)
            var reader = ByteReader(writer.bytes)
            var unused = CacheEffects()
            _ = follower.apply(try CacheCommand(decoding: &reader), index: LogIndex(index), stamp: stamp, into: &unused)
            let response = state.apply(command, index: LogIndex(index), stamp: stamp, into: &unused)
            step { $0.applied(index, response, $1, into: &$2) }
        }
    }

    mutating func step(_ body: (inout CacheHome, HomeContext, inout HomeEffects) -> Void) {
        var effects = HomeEffects()
        body(&home, context, &effects)
        while let batch = home.nextBatch(context, into: &effects) {
            let outcome = run(steps[batch.id.number] ?? [], lists: listings.contains(batch.id.number))
            home.finishBatch(outcome, in: .system, keepsHistory: false, context, into: &effects)
        }
        while !effects.proposals.isEmpty {
            let proposal = effects.proposals.removeFirst()
            if home.defers(proposal) { continue }
            if !refusesEntries { log.append(proposal.command) }
            home.placed(proposal, at: refusesEntries ? nil : UInt64(log.count), context, into: &effects)
        }
        for (member, notice) in effects.send { note(notice, to: member) }
        for (member, request) in effects.resumed { step { $0.receive(member, request, $1, into: &$2) } }
    }

    private mutating func run(_ operations: Steps, lists: Bool) -> BatchOutcome? {
        runs += 1
        var drafts = OrderedMap<CacheKey, KeyDraft>()
        var counts: [UInt8] = []
        if lists {
            guard let page = home.scan((0, 1), from: 0, count: 100, in: .zero, only: nil, context),
                let count = home.count(in: .zero, context)
            else { return nil }
            counts = [UInt8(page.keys.count), UInt8(count)]
        }
        for (name, operation) in operations {
            let key = CacheKey(name)
            if drafts[key] == nil {
                guard let read = home.value(of: key, in: state.store, of: .system, stamp: stamp) else { return nil }
                drafts[key] = KeyDraft(
                    value: read.value,
                    version: read.version,
                    remaining: read.remaining,
                    collection: read.collection
                )
                drafts[key]?.keepsEffect = true
            }
            let answer = drafts[key]?.carryOut(operation, valueBytes: CacheLimits.valueBytes, today: 0).answer
            if case .count(let count) = answer { counts.append(UInt8(clamping: count)) }
        }
        return BatchOutcome(keys: drafts.map { UsedKey($0.key, $0.value, isUse: true) }, answer: counts)
    }

    private mutating func note(_ notice: CacheNotice, to member: CacheMember) {
        switch notice {
        case .ran(let number, let answer): output.append("\(number) \(answer.map { "ran \($0)" } ?? "declined")")
        case .written(_, let number, _, let answer, _, _, _): output.append("\(number) wrote \(answer)")
        case .data(_, _, _, let data): output.append("read \(String(decoding: data.value ?? [], as: UTF8.self))")
        case .invalidate(let key, let gid), .recall(let key, let gid, _, _):
            asked.append((member, key, gid))
            output.append("ask \(member.node.rawValue)")
        default: break
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

@testable import SynclineCacheCore

/// A home whose log is applied only when the test says so.
struct LoneHome {
    static let member = CacheMember(node: NodeID(1), incarnation: 1)

    var home = CacheHome()
    var state: CacheState
    var stamp: UInt64 = 1_000
    var index: UInt64 = 0
    var unapplied: [(index: UInt64, command: CacheCommand)] = []
    var isLogFull = false
    var maxBytes = Int.max
    var room = StoreRoom()
    var hasPeers = false
    private(set) var lastNotice: CacheNotice?
    private(set) var replies: [(id: RequestID, reply: TransactionReply)] = []
    private(set) var resumedCount = 0
    private(set) var calls: UInt64 = 0

    var context: HomeContext {
        HomeContext(
            store: state.store,
            transactions: state.transactions,
            now: .zero + .milliseconds(stamp),
            stamp: stamp,
            maxBytes: maxBytes,
            room: room,
            hasPeers: hasPeers,
            index: index
        )
    }

    init(isWrittenBack: Bool = false, policies: String = "") {
        state = CacheState(isWrittenBack: isWrittenBack, policies: StorePolicies(policies) ?? .none)
        lead()
    }

    mutating func lead(beside others: [CacheMember] = []) {
        let view = CacheView(version: 1 + UInt64(others.count), members: [Self.member] + others)
        home.lead(term: home.epoch.term + 1)
        step { $0.membership(view, own: Self.member, leaseEnd: .distantFuture, now: $1.now, into: &$2) }
        step { $0.confirmed($0.ticket, $1, into: &$2) }
        for member in view.members {
            step { $0.receive(member, .synchronised(view: view, policies: $1.store.policies.digest), $1, into: &$2) }
        }
    }

    mutating func step(_ body: (inout CacheHome, HomeContext, inout HomeEffects) -> Void) {
        var effects = HomeEffects()
        body(&home, context, &effects)
        home.proposeGathered(into: &effects)
        lastNotice = effects.send.last?.notice ?? lastNotice
        for proposal in effects.proposals {
            index += 1
            if !isLogFull { unapplied.append((index, proposal.command)) }
            home.placed(proposal, at: isLogFull ? nil : index, context, into: &effects)
        }
        replies += effects.answers
        resumedCount += effects.resumed.count
    }

    mutating func tick() { step { $0.tick($1, into: &$2) } }

    mutating func settle() {
        while !unapplied.isEmpty {
            let (index, command) = unapplied.removeFirst()
            var changes = CacheEffects()
            let response = state.apply(command, index: LogIndex(index), stamp: stamp, into: &changes)
            for (key, expiresAt) in changes.expiries { home.noteExpiry(key, expiresAt, context) }
            step { $0.applied(index, response, $1, into: &$2) }
        }
    }

    mutating func send(_ request: TransactionRequest, settles: Bool = true) {
        calls += 1
        let call = TransactionCall(id: RequestID(origin: 2, number: calls), from: Self.member.node, request)
        step { $0.receive(call, known: nil, $1, into: &$2) }
        if settles { settle() }
    }

    mutating func apply(_ command: CacheCommand) {
        index += 1
        unapplied.append((index, command))
        settle()
    }

    mutating func set(_ key: Int, _ expiry: ExpiryChange, bytes: Int = 1) {
        write(key, .set(value: Array(repeating: 1, count: bytes), expiry: expiry, condition: .always, wantsOld: false))
    }

    mutating func write(_ key: Int, _ operation: CacheOperation) {
        apply(.write(CacheKey("k\(key)"), WritePayload(operation)))
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("A key that Redis has evicted or lost")
struct LostKeyTests {
    enum Holding: CaseIterable {
        case exclusive, shared, modified
    }

    enum Question: CaseIterable {
        case get, delete, setIfPresent, hold, commit
    }

    private static let delete = CacheOperation.remove(condition: .always, wantsOld: false)
    private static let old = LineData(value: [1], version: CacheVersion(index: 1))
    private let key = OwnerWorld.key
    private let id = RequestID(origin: 2, number: 1)
    private var world = OwnerWorld()

    private var holders: [CacheMember] { world.home.directory[key]?.holders.map(\.member) ?? [] }

    private var isAnswered: Bool {
        !world.answers.isEmpty
            || world.notices.contains { notice in
                switch notice {
                case .data, .written: true
                default: false
                }
            }
    }

    private var reported: [CacheKey] {
        world.notices.flatMap { notice -> [CacheKey] in
            if case .changes(let report) = notice { report.keys } else { [] }
        }
    }

    private mutating func send(_ request: HomeRequest, from: CacheMember = OwnerWorld.other, found: LineData? = nil) {
        world.step { $0.receive(from, request, $1, into: &$2) }
        world.answerFills(found: found)
    }

    private mutating func write(_ operation: CacheOperation, data: LineData? = nil, found: LineData? = nil) {
        let write = CacheWrite(id: id, floor: 0, WritePayload(operation, data: data), .replicated, held: .nothing)
        send(.write(key, write), found: found)
    }

    private mutating func transact(_ request: TransactionRequest) {
        let call = TransactionCall(id: id, from: OwnerWorld.other.node, request)
        world.step { $0.receive(call, known: nil, $1, into: &$2) }
        world.answerFills()
    }

    private mutating func ask(_ question: Question) {
        switch question {
        case .get: send(.read(key, number: 9))
        case .delete: write(Self.delete)
        case .setIfPresent: write(.set(value: [2], expiry: .never, condition: .present, wantsOld: false))
        case .hold: transact(.hold(id, [HeldKey(key, isWritten: false)], waits: true, reads: true))
        case .commit: transact(.commit(id, [TransactionStep(key, if: .absent)], waits: true))
        }
    }

    /// Answers the home's latest notice, and returns whether that left the member its line.
    @discardableResult
    private mutating func obey(as member: CacheMember, data: LineData? = nil) throws -> Bool {
        let waiting = try #require(world.home.directory[key]?.lineOperation)
        let isKept = if case .recall(_, _, toShared: true, _)? = waiting.notice { true } else { false }
        send(.ack(key, gid: waiting.gid, data: data, isKept: isKept), from: member)
        return isKept
    }

    private mutating func grant(_ holding: Holding, found: LineData? = old) throws {
        // An owner begins with the key as absent, which its write must make the home forget.
        send(.read(key, number: 1), from: OwnerWorld.owner, found: holding == .modified ? nil : found)
        switch holding {
        case .exclusive: break
        case .shared:
            send(.read(key, number: 2), found: found)
            try obey(as: OwnerWorld.owner)
        case .modified:
            let set = CacheOperation.set(value: [1], expiry: .never, condition: .always, wantsOld: false)
            let id = RequestID(origin: 1, number: 1)
            var write = CacheWrite(id: id, floor: 0, WritePayload(set), .volatile, held: .owned)
            write.gid = try #require(world.home.directory[key]?.gid(of: OwnerWorld.owner))
            send(.write(key, write), from: OwnerWorld.owner)
            world.release(Self.old.version)
        }
        try #require(holders.count == (holding == .shared ? 2 : 1))
        world.notices = []
    }

    @Test("nobody hears of it until all holders have dropped the value", arguments: Holding.allCases, Question.allCases)
    mutating func holdersFirst(holding: Holding, question: Question) throws {
        send(.subscribe(PrefixSubscription(number: 1, prefixes: holding == .modified ? [] : [[]])))
        try grant(holding)
        ask(question)
        for holder in holders {
            #expect(!isAnswered && reported.isEmpty)
            let isKept = try obey(as: holder)
            #expect(!isKept)
        }
        #expect(isAnswered)
    }

    @Test("nodes that know it to be absent keep their lines", arguments: Question.allCases)
    mutating func absentLinesStay(question: Question) throws {
        try grant(.shared, found: nil)
        ask(question)
        #expect(isAnswered && holders.count == 2)
    }

    @Test("those who follow its prefix are told, although no node holds it", arguments: Question.allCases)
    mutating func followers(question: Question) {
        send(.subscribe(PrefixSubscription(number: 1, prefixes: [[]])))
        ask(question)
        #expect(reported == [key])
    }

    @Test("what its owner has written since is kept")
    mutating func ownersData() throws {
        try grant(.modified)
        write(.remove(condition: .always, wantsOld: true))
        try obey(as: OwnerWorld.owner, data: LineData(value: [7], version: CacheVersion(index: 1, minor: 1)))
        let answer: CacheAnswer? =
            if case .written(_, _, _, let answer, _, _, _)? = world.notices.last { answer } else { nil }
        #expect(answer == .value([7], wasApplied: true))
    }

    @Test("a former owner does not bring it back, even if it wrote on the version that absent keys have")
    mutating func formerOwnerSaves() {
        world.release(Self.old.version)
        let data = LineData(value: [7], version: CacheVersion(index: world.state.store.floor.index, minor: 1))
        send(.put(key, gid: 0, .restore, data))
        #expect(world.state.current(key) == nil)
    }

    @Test("a former owner's write builds on what Redis has now", arguments: [nil, [5]] as [[UInt8]?])
    mutating func formerOwnerWrites(value: [UInt8]?) {
        world.index = 2
        let data = LineData(value: [7], version: CacheVersion(index: 1, minor: 1))
        write(.append([8]), data: data, found: LineData(value: value, version: CacheVersion(index: 2)))
        #expect(world.state.current(key)?.value == (value ?? []) + [8])
    }
}

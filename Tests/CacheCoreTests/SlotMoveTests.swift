// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

private struct Shard {
    var state = CacheState(isWrittenBack: false)
    var index: UInt64
    var stamp: UInt64
    var effects = CacheEffects()

    @discardableResult
    mutating func apply(_ command: CacheCommand) -> CacheResponse {
        index += 1
        effects.removeAll()
        return state.apply(command, index: LogIndex(index), stamp: stamp, into: &effects)
    }

    @discardableResult
    mutating func set(_ key: CacheKey, _ expiry: ExpiryChange = .never, token: UInt64 = 0) -> CacheResponse {
        let operation = CacheOperation.set(value: key.name, expiry: expiry, condition: .always, wantsOld: false)
        return apply(.write(key, WritePayload(operation, token: token)))
    }

    func reloaded() throws -> CacheState {
        var writer = ByteWriter()
        state.encode(into: &writer)
        state.encodeSlots(into: &writer)
        var reader = ByteReader(writer.bytes)
        var copy = try CacheState(decoding: &reader)
        try copy.decodeSlots(&reader)
        return copy
    }
}

@Suite("A slot moves from one shard's state to another's")
struct SlotMoveTests {
    private static let size = EntrySize(keys: 4, members: 3, bytes: 1 << 20)
    private static let keys = (0..<200).map { CacheKey(Array("k\($0)".utf8), in: CacheDatabase.all[$0 % 2]) }
    private let leaving = keys.filter { KeyLayout.slot(of: $0.hash, count: 2) == 0 }
    private var source = Shard(index: 5_000, stamp: 90_000)
    private var target = Shard(index: 10, stamp: 1_000)

    private var tally: ShardTally {
        [source, target].reduce(into: .vacant) { sum, shard in
            sum.add(
                shard.state.tally(of: .zero) ?? ShardTally(keys: UInt64(shard.state.store.figures(of: .zero).count))
            )
        }
    }

    /// Closes the next range, and returns its pieces as they come out of the codec.
    private mutating func close() throws -> [SlotPiece] {
        source.apply(.slot(.begin(SlotPlace(slot: 0).moving(to: ShardID(1)), slots: 2)))
        let slots = try #require(source.state.slots)
        let place = try #require(slots.leaving)
        source.apply(
            .slot(.close(place, end: source.state.store.endOfRange(from: place, size: Self.size, in: slots.layout)))
        )
        var range = try #require(source.state.closedRange())
        var pieces: [SlotPiece] = []
        while pieces.last?.isLast != true {
            var writer = ByteWriter()
            writer.put(range.nextPiece(of: Self.size, newest: source.index, stamp: source.stamp))
            var reader = ByteReader(writer.bytes)
            pieces.append(try reader.read())
        }
        return pieces
    }

    private mutating func give(_ piece: SlotPiece) { source.apply(.slot(.give(piece.place.reaching(piece.end)))) }

    private mutating func moveAll() throws {
        repeat {
            let pieces = try close()
            for piece in pieces { #expect(target.apply(.slot(.take(piece))) == .slot(piece.isLast ? .taken : .ready)) }
            give(pieces[0])
        } while source.state.slots?.leaving != nil
    }

    @Test("keys keep their values and versions, and the target goes on above them")
    mutating func versions() throws {
        for key in leaving { source.set(key) }
        source.apply(.write(leaving[0], WritePayload(.remove(condition: .always, wantsOld: false))))
        let before = leaving.map(source.state.current)
        try moveAll()
        #expect(leaving.map(target.state.current) == before && source.state.store.count == 0)
        #expect(leaving.allSatisfy { target.state.serves($0) && !source.state.serves($0) })
        target.set(leaving[1])
        #expect(try #require(target.state.current(leaving[1])).version.index > 5_000 + UInt64(leaving.count))
    }

    @Test("a time to live goes on in the target's time, and a lapsed key stays lapsed")
    mutating func expiries() throws {
        source.set(leaving[0], .after(7_000))
        source.set(leaving[1], .after(1_000))
        source.stamp += 2_000
        try moveAll()
        #expect(target.state.current(leaving[0])?.expiresAt == 6_000)
        #expect(target.state.current(leaving[1])?.isExpired(target.stamp) == true)
    }

    @Test("a fence moves, even if its key is gone")
    mutating func fences() throws {
        source.set(leaving[0], token: 9)
        source.apply(.write(leaving[0], WritePayload(.remove(condition: .always, wantsOld: false))))
        try moveAll()
        #expect(source.state.fence(of: leaving[0]) == nil)
        guard case .written(let answer, _, _) = target.set(leaving[0], token: 8) else { throw CancellationError() }
        #expect(answer == .refused(.fenced))
    }

    @Test("a large collection shows only when it is whole, despite repeated and lost pieces and a snapshot")
    mutating func pieces() throws {
        for number in 0..<10 {
            let push = CollectionOperation(.list, .push([[UInt8(number)]], atHead: false, creates: true))
            source.apply(.write(leaving[0], WritePayload(.collection(push))))
        }
        let pieces = try close()
        try #require(pieces.count == 4)
        #expect(target.apply(.slot(.take(pieces[1]))) == .slot(.later))
        for number in [0, 1, 1, 0, 1, 2] { #expect(target.apply(.slot(.take(pieces[number]))) == .slot(.ready)) }
        #expect(target.state.store.count == 0 && !target.state.serves(leaving[0]))
        #expect(try target.reloaded().digest == target.state.digest)
        target.state = try target.reloaded()
        #expect(target.apply(.slot(.take(pieces[3]))) == .slot(.taken))
        #expect(target.state.current(leaving[0]) == source.state.current(leaving[0]))
    }

    private mutating func change(_ action: CollectionOperation.Action) {
        source.apply(.write(leaving[0], WritePayload(.collection(CollectionOperation(.list, action)))))
    }

    /// Fills a list, moves what lies before it, and begins its copy.
    private mutating func beginCopy() throws -> EarlyCopy {
        change(.push((0..<10).map { [$0] }, atHead: false, creates: true))
        source.apply(.slot(.begin(SlotPlace(slot: 0).moving(to: ShardID(1)), slots: 2)))
        while let slots = source.state.slots, let place = slots.leaving {
            let (end, large) = source.state.store.nextRange(from: place, size: Self.size, in: slots.layout)
            if let large {
                #expect(end == place.boundary + 1)
                source.effects.copiedKey = large.key
                return EarlyCopy(
                    of: large,
                    first: SlotPiece(place: place, end: end, slots: 2, copy: 7),
                    size: Self.size
                )
            }
            source.apply(.slot(.close(place, end: end)))
            give(SlotPiece(place: place, end: end, slots: 2))
        }
        throw CancellationError()
    }

    @Test("a large collection is served and changed while it is sent, and only its changes wait for the closed range")
    mutating func earlyCopy() throws {
        var copy = try beginCopy()
        var member: UInt8 = 10
        func send(to target: inout Shard) -> Bool {
            guard let piece = copy.nextPiece(of: Self.size) else { return false }
            #expect(target.apply(.slot(.take(piece))) == .slot(.ready))
            copy.advance()
            return true
        }
        while copy.isWorthGoingOn(with: Self.size), send(to: &target) {
            member += 1
            change(.push([[member]], atHead: member % 2 == 0, creates: true))
            let isKept = source.effects.copiedChanges.allSatisfy { copy.note($0) }
            #expect(isKept && source.state.serves(leaving[0]) && !target.state.holds(leaving[0]))
        }
        source.apply(.slot(.close(copy.first.place, end: copy.first.end)))
        let closed = try #require(source.state.closedRange())
        let sends = [send(to: &target), send(to: &target)]
        #expect(member == 14 && copy.leads(to: closed) && sends == [true, false])
        target.state = try target.reloaded()
        let last = copy.lastPiece(of: closed, newest: source.index, stamp: source.stamp)
        #expect(target.apply(.slot(.take(last))) == .slot(.taken))
        #expect(target.state.current(leaving[0]) == source.state.current(leaving[0]))
    }

    @Test("a copy is given up if its key is replaced, or has a change that it has not seen", arguments: [false, true])
    mutating func uselessCopy(isReplaced: Bool) throws {
        var copy = try beginCopy()
        change(.push([[1]], atHead: true, creates: true))
        if isReplaced {
            _ = copy.note(source.effects.copiedChanges[0])
            source.set(leaving[0])
        } else {
            change(.push([[2]], atHead: true, creates: true))
        }
        let isKept = copy.note(source.effects.copiedChanges[0])
        #expect(!isKept)
    }

    @Test("a range that both shards have takes its room once, also after a snapshot")
    mutating func room() throws {
        for key in leaving { source.set(key) }
        let bytes = source.state.store.bytes
        let pieces = try close()
        for piece in pieces { target.apply(.slot(.take(piece))) }
        let twice = [source.state, try source.reloaded()].map { $0.store.countedBytes + target.state.store.bytes }
        #expect(twice == [bytes, bytes] && target.state.store.bytes > 0)
        give(pieces[0])
        #expect(source.state.store.countedBytes + target.state.store.bytes == bytes)
    }

    @Test("the pieces of two sources can take turns")
    mutating func twoSources() {
        let pieces = [0, 2].map { slot in
            let place = SlotPlace(slot: slot).moving(to: ShardID(1))
            return (0..<2).map { SlotPiece(place: place, end: SlotPlace.end, slots: 3, number: $0, isLast: $0 == 1) }
        }
        let answers = [pieces[0][0], pieces[1][0], pieces[0][1], pieces[1][1]].map { target.apply(.slot(.take($0))) }
        #expect(answers == [.slot(.ready), .slot(.ready), .slot(.taken), .slot(.taken)])
        #expect(target.state.slots?.layout.onlyShard == ShardID(1))
    }

    @Test("in a shard with several slots, a removal changes the version of its own key and of few others")
    mutating func absentKeys() throws {
        try moveAll()
        let before = Self.keys.map(target.state.current)
        target.set(Self.keys[0])
        target.apply(.write(Self.keys[0], WritePayload(.remove(condition: .always, wantsOld: false))))
        target.state = try target.reloaded()
        let changed = zip(Self.keys, before).filter { target.state.current($0) != $1 }.map(\.0)
        #expect(changed.contains(Self.keys[0]) && changed.count <= 4)
        target.apply(.removeAll(.all))
        #expect(zip(Self.keys, before).allSatisfy { target.state.current($0) != $1 })
    }

    @Test("a range that comes again does not replace what the target has written since")
    mutating func repetition() throws {
        source.set(leaving[0])
        let piece = try close()[0]
        target.apply(.slot(.take(piece)))
        target.apply(.write(leaving[0], WritePayload(.remove(condition: .always, wantsOld: false))))
        #expect(target.apply(.slot(.take(piece))) == .slot(.taken) && target.state.store.count == 0)
    }

    @Test("the count is right at every step, and the tally shows when a range is in both shards")
    mutating func counts() throws {
        for key in leaving { source.set(key) }
        let count = tally.count
        repeat {
            let pieces = try close()
            #expect(tally.count == count && tally.isWhole)
            for piece in pieces { target.apply(.slot(.take(piece))) }
            #expect(tally.count == count && !tally.isWhole)
            give(pieces[0])
        } while source.state.slots?.leaving != nil
        #expect(tally.count == count && tally.isWhole && count > 20)
    }

    @Test("a scan of one slot names each of its keys once, and none of the others")
    mutating func scan() {
        for key in Self.keys { source.set(key) }
        var found: [CacheKey] = []
        var cursor: UInt64 = 0
        repeat {
            let page = source.state.store.scan(cursor: cursor, count: 3, now: 0, of: (0, 2))
            found += page.keys
            cursor = page.next
        } while cursor != 0
        #expect(found.sorted() == leaving.filter { $0.database == .zero }.sorted())
    }

    @Test("a backup without a quorum gives each key to one shard, and admits a doubt", arguments: [false, true])
    mutating func salvage(isTargetAhead: Bool) throws {
        for key in leaving { source.set(key) }
        let before = (source: source, target: target)
        try moveAll()
        if isTargetAhead { source = before.source } else { target = before.target }
        var repair = TransactionRepair()
        for shard in [source, target] { repair.add(shard.state, stamp: shard.stamp) }
        let plan = repair.plan(after: LogIndex(9_000))
        for command in plan.commands[0] { source.apply(command) }
        for command in plan.commands[1] { target.apply(command) }
        #expect(plan.mayLackKeys && tally.isWhole && source.state.store.count == 0)
        #expect(leaving.allSatisfy { target.state.serves($0) && target.state.holds($0) == isTargetAhead })
    }

    @Test("a shard whose disks went back takes the slot that the map gives it")
    func wentBack() throws {
        var layout = KeyLayout(slots: 2)
        layout.learn(SlotPlace(slot: 0).moving(to: ShardID(1)).reaching(SlotPlace.end))
        var lone = LoneHome()
        lone.home.mover.follow(map: layout, as: ShardID(1))
        lone.step { [state = lone.state] in $0.moveSlot(of: state, $1, into: &$2) }
        lone.settle()
        #expect(lone.state.slots?.layout == layout)
    }

    @Test("it also hands on a slot whose arrival or departure it has forgotten", arguments: [0, 1])
    func wentBackBeforeLeaving(slot: Int) throws {
        let own = ShardID(1)
        let arrived = slot == 0 ? SlotPlace(slot: 0).moving(to: own).reaching(SlotPlace.end) : SlotPlace(slot: 1)
        let leaving = arrived.moving(to: .system)
        var layout = KeyLayout(slots: 2)
        layout.learn(slot == 0 ? leaving : leaving.reaching(SlotPlace.end))
        var lone = LoneHome()
        lone.home.mover.follow(map: layout, as: own)
        for _ in 0..<2 where lone.state.slots?.leaving == nil {
            lone.step { [state = lone.state] in $0.moveSlot(of: state, $1, into: &$2) }
            lone.settle()
            lone.step { [slots = lone.state.slots] in $0.follow(slots, $1, into: &$2) }
        }
        #expect(lone.state.slots?.leaving == leaving)
    }

    @Test("it takes no keys of a slot back before it has given up its outdated ones, for which it asks nobody")
    mutating func wentBackBeforeReturn() throws {
        let own = ShardID(1)
        let away = SlotPlace(slot: 1).moving(to: .system).reaching(SlotPlace.end)
        let piece = SlotPiece(place: away.moving(to: own), end: SlotPlace.end, slots: 2, isLast: true)
        for key in Self.keys where !leaving.contains(key) { target.set(key) }
        #expect(target.apply(.slot(.take(piece))) == .slot(.later))

        var layout = KeyLayout(slots: 2)
        layout.learn(piece.place)
        var lone = LoneHome()
        lone.state = target.state
        lone.home.mover.follow(map: layout, as: own)
        for _ in 0..<8 {
            lone.step { [state = lone.state] in $0.moveSlot(of: state, $1, into: &$2) }
            lone.settle()
            lone.step { [slots = lone.state.slots] in $0.follow(slots, $1, into: &$2) }
            let view = lone.home.members.view
            lone.step { $0.confirmed($0.ticket, $1, into: &$2) }
            lone.step {
                $0.receive(
                    LoneHome.member,
                    .synchronised(view: view, policies: $1.store.policies.digest),
                    $1,
                    into: &$2
                )
            }
        }
        #expect(lone.state.slots?.layout.places[1] == away && lone.state.store.count == 0)
        target.state = lone.state
        #expect(target.apply(.slot(.take(piece))) == .slot(.taken))
    }
}

@Suite("A loop's routes to keys that move")
struct KeyRoutesTests {
    private var routes = KeyRoutes<String>(slots: 4)
    private let place = SlotPlace(slot: 2).moving(to: ShardID(1))

    @Test("after a change, a slot's calls wait in order for the writes that took the old way")
    mutating func order() {
        let tickets = [routes.beginWrite(in: 2), routes.beginWrite(in: 2), routes.beginWrite(in: 3)]
        let isNews = [routes.learn(place.reaching(9)), routes.learn(place)]
        #expect(isNews == [true, false] && routes.mustWait(2) && !routes.mustWait(3))
        routes.wait("first", for: 2, until: .distantFuture)
        routes.wait("hasty", for: 2, until: .zero)
        routes.wait("second", for: 2, until: .distantFuture)
        let late = routes.takeLate(now: .zero)
        let frees = tickets.map { routes.endWrite($0) }
        let ready = routes.takeReady()
        #expect(late == ["hasty"] && frees == [false, true, false] && ready == ["first", "second"])
    }

    @Test("a shard's new epoch concerns every slot that has been there")
    mutating func visitors() {
        _ = routes.learn(place)
        #expect(routes.slots(seenAt: ShardID(1)) == [1, 2] && routes.slots(seenAt: ShardID(2)) == [2])
    }
}

@Suite("A move waits for room at the nodes that get more keys")
struct MoveRoomTests {
    @Test(
        "gathering stops short of a full store, and spreading only at one that cannot evict",
        arguments: [(500, 800, 0, true), (500, 950, 0, false), (990, 950, 0, true), (2_000, 1_000, 1_000, false)]
    )
    func room(source: Int, target: Int, kept: Int, expected: Bool) {
        var census = StoreCensus(holders: [[NodeID(1)], [NodeID(2)], [NodeID(2)]])
        for (shard, bytes) in [source, target].enumerated() {
            let report = StoreReport(shard: ShardID(UInt16(shard)), index: 1, bytes: bytes, keptBytes: kept)
            census.note(report, isOfLeader: true, now: .zero)
        }
        func hasRoom(for bytes: Int, from source: UInt16) -> Bool {
            census.fullHolder(forMoveOf: bytes, from: ShardID(source), to: ShardID(1), limit: 1_000) == nil
        }
        #expect(hasRoom(for: 0, from: 0) == expected && hasRoom(for: 500, from: 2))
        #expect(hasRoom(for: 500, from: 0) == (expected && source > target), "a large collection counts")
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("A node's side of a shard's lines, with a real home")
struct RequestorTests {
    /// The node owns these lines and may write them without the log.
    private func owning(_ keys: String...) -> LinePair {
        let pair = LinePair()
        for key in keys { for number in 0..<2 { _ = pair.set(key, "\(number)") } }
        return pair
    }

    @Test("a flush is done when the log has what was written before it began, whatever is written meanwhile")
    func flushBound() {
        let pair = owning("a", "b")
        #expect(pair.requestor.unloggedCount == 0)
        _ = pair.set("a", "before")
        #expect(pair.requestor.unloggedCount == 1)
        let mark = CacheRequestor.flushMark(pair.now)
        pair.time += 200
        _ = pair.set("b", "after")
        #expect(pair.lacks(mark))
        pair.step { $0.flush(now: $1, through: mark, into: &$2) }
        #expect(!pair.lacks(mark) && pair.requestor.unloggedCount == 1)
        #expect(pair.state.current(CacheKey("a"))?.value == Array("before".utf8))
        #expect(pair.state.current(CacheKey("b"))?.value == Array("1".utf8))
        pair.step { $0.flush(now: $1, through: CacheRequestor.flushMark($1), into: &$2) }
        #expect(pair.requestor.unloggedCount == 0)
        #expect(pair.state.current(CacheKey("b"))?.value == Array("after".utf8))
    }

    @Test("a reply without a line does not answer the reads that came while it was on its way")
    func lateReaders() {
        let pair = LinePair()
        let key = CacheKey("a")
        let data = LineData(value: nil, version: .zero)
        var effects = RequestorEffects()
        for token: UInt64 in 1...3 {
            let call = CacheCall(token: token, kind: .read, deadline: .distantFuture)
            pair.requestor.read(key, call, now: pair.now, into: &effects)
        }
        for (number, answered): (UInt64, [UInt64]) in [(1, [1]), (2, [2, 3])] {
            #expect(effects.send == [.read(key, number: number)])
            effects.removeAll()
            let reply = CacheNotice.data(key, number: number, LineGrant(gid: number, state: .invalid), data)
            let epoch = pair.home.epoch
            pair.requestor.receive(
                reply,
                from: NodeID(1),
                epoch: epoch,
                to: LinePair.member,
                now: pair.now,
                into: &effects
            )
            #expect(effects.completed.map(\.token) == answered)
        }
    }

    @Test("once its lease has ended no line is read, nor written without the log")
    func leaseEnded() {
        let pair = owning("a")
        let held = pair.requestor.hit(CacheKey("a"), pair.now)
        pair.requestor.endLease()
        let left = pair.requestor.hit(CacheKey("a"), pair.now)
        #expect(held != nil && left == nil)
        let own = pair.requestor.statistics.ownedWrites
        _ = pair.set("a", "later")
        #expect(pair.requestor.statistics.ownedWrites == own)
    }

    @Test("a write that the log does not take is refused for the log's reason, or waits while leadership moves")
    func untaken() {
        let pair = LinePair()
        let reason = "the shard's leader takes no new work"
        pair.untaken = [.busy(reason: reason)]
        #expect(pair.set("a", "1", .replicated) == .failed(.busy(reason: reason)))
        pair.untaken = [nil, nil]
        #expect(pair.set("a", "2", .replicated) == nil)
        #expect(pair.requestor.callCount == 1)
        for isDone in [false, true] {
            pair.time += pair.requestor.configuration.resendInterval.milliseconds
            pair.step { $0.tick(now: $1, into: &$2) }
            #expect((pair.requestor.callCount == 0) == isDone)
        }
        #expect(pair.state.current(CacheKey("a"))?.value == Array("2".utf8))
    }

    @Test("writes that wait for the home are bounded in bytes; one is always let in, and room comes back")
    func waitingBytes() {
        let pair = LinePair { $0.maxCallBytes = 10 }
        let refusal = CacheCallResult.failed(.busy(reason: "too many bytes are waiting for the shard's home"))
        pair.untaken = [nil]
        #expect(pair.set("a", "longer than the limit", .replicated) == nil)
        #expect(pair.set("b", "1", .replicated) == refusal)
        #expect(pair.read("b") != refusal, "a read takes no room")
        pair.time += pair.requestor.configuration.resendInterval.milliseconds
        pair.step { $0.tick(now: $1, into: &$2) }
        guard case .written(.done, _)? = pair.set("b", "1", .replicated) else {
            Issue.record("the room has not come back")
            return
        }
    }

    @Test("what a full home answers without a line, no client may keep")
    func noLine() {
        for (maxLines, isKept) in [(0, false), (8, true)] {
            let pair = LinePair(maxLines: maxLines)
            #expect(pair.read("a") != nil)
            #expect((pair.line("a") != nil) == isKept)
            #expect(pair.departed == (isKept ? [] : [CacheKey("a")]))
        }
    }

    @Test("who has waited in vain is told whether the home or the node's lease was missing")
    func missing() {
        for (hasLease, word) in [(true, "home"), (false, "lease")] {
            let pair = LinePair()
            if !hasLease { pair.requestor.endLease() }
            pair.untaken = [nil]
            #expect(pair.set("a", "1", .replicated, within: 5) == nil)
            pair.time += 5
            pair.step { $0.tick(now: $1, into: &$2) }
            switch pair.results.values.first {
            case .failed(.unknown(let reason)) where hasLease: #expect(reason.contains(word))
            case .failed(.unavailable(let reason)) where !hasLease: #expect(reason.contains(word))
            case let result: Issue.record("\(String(describing: result))")
            }
        }
    }

    @Test("what was evicted is waited for until it is confirmed, and a later eviction is not")
    func evicted() {
        let pair = owning("a", "b")
        _ = pair.set("a", "last")
        _ = pair.set("b", "last")
        pair.holdsPuts = true
        pair.evict("a")
        let mark = CacheRequestor.flushMark(pair.now)
        #expect(pair.lacks(mark) && pair.requestor.unloggedCount == 2)
        pair.holdsPuts = false
        pair.step { $0.flush(now: $1, through: mark, into: &$2) }
        #expect(pair.lacks(mark) && pair.requestor.unloggedCount == 1)
        pair.time += pair.requestor.configuration.resendInterval.milliseconds
        pair.step { $0.tick(now: $1, into: &$2) }
        #expect(!pair.lacks(mark) && pair.requestor.unloggedCount == 0)
        _ = pair.set("b", "later")
        pair.holdsPuts = true
        pair.evict("b")
        #expect(!pair.lacks(mark) && pair.requestor.unloggedCount == 1)
        #expect(pair.state.current(CacheKey("a"))?.value == Array("last".utf8))
    }

    @Test(
        "what was flushed is waited for until it is confirmed, although the line is written again and the put is lost"
    )
    func flushRepeated() {
        let pair = owning("a")
        _ = pair.set("a", "before")
        let mark = CacheRequestor.flushMark(pair.now)
        pair.holdsPuts = true
        pair.step { $0.flush(now: $1, through: mark, into: &$2) }
        #expect(pair.puts.count == 1)
        pair.time += 200
        _ = pair.set("a", "again")
        // A second flush takes the first one's place.
        pair.step { $0.flush(now: $1, olderThan: .zero, into: &$2) }
        #expect(pair.puts.count == 2 && pair.requestor.unloggedCount == 1)
        #expect(pair.lacks(mark))
        pair.time += 200
        _ = pair.set("a", "once more")
        pair.puts = []
        pair.holdsPuts = false
        pair.time += pair.requestor.configuration.resendInterval.milliseconds
        #expect(pair.lacks(mark))
        pair.step { $0.tick(now: $1, into: &$2) }
        #expect(!pair.lacks(mark) && pair.requestor.unloggedCount == 0)
        #expect(pair.state.current(CacheKey("a"))?.value == Array("once more".utf8))
    }

    @Test("the confirmation of an earlier flush does not end a later one of the same line")
    func flushSuperseded() {
        let pair = owning("a")
        _ = pair.set("a", "first")
        pair.holdsPuts = true
        let mark = CacheRequestor.flushMark(pair.now)
        pair.step { $0.flush(now: $1, through: mark, into: &$2) }
        _ = pair.set("a", "second")
        pair.step { $0.flush(now: $1, through: mark, into: &$2) }
        let puts = pair.puts
        pair.puts = []
        pair.holdsPuts = false
        pair.send(puts[0])
        #expect(pair.lacks(mark))
        pair.send(puts[1])
        #expect(!pair.lacks(mark))
        #expect(pair.requestor.statistics.staleMessages == 0)
    }

    @Test("a value that somebody wants to live for ever has the time left that it was given, less what has passed")
    func farExpiry() {
        let pair = owning("a")
        for incarnation: UInt64 in [99_999_999_999_000, UInt64(Int64.max)] {
            for mode in [CacheDurability.volatile, .replicated] {
                _ = pair.set("a", "1", mode, .after(Int64(incarnation)))
                #expect(pair.line("a")?.remaining == incarnation)
                pair.time += 3_000
                #expect(pair.line("a")?.remaining == incarnation - 3_000)
            }
        }
    }

    @Test("a full store takes a value in the place of one that is as long, and a large one that waits alone")
    func fullStore() {
        for isWrittenBack in [true, false] {
            let pair = LinePair(isWrittenBack: isWrittenBack)
            if !isWrittenBack { _ = pair.set("a", "old", .replicated) }
            (pair.maxBytes, pair.maxDirtyBytes) = (1, 1)
            guard case .written(.done, _)? = pair.set("a", "new", .replicated) else {
                Issue.record("it was refused, written back: \(isWrittenBack)")
                continue
            }
        }
    }

    @Test("a write that is refused for want of room leaves what is there: nobody is told that the key is absent")
    func refusedWrite() {
        for isWrittenBack in [true, false] {
            for isHeld in [true, false] {
                let pair = LinePair(isWrittenBack: isWrittenBack)
                let old = Array("old".utf8)
                if isWrittenBack {
                    // Only Redis has it, so a home that is not asked to read it does not know it.
                    pair.memory[CacheKey("a")] = LineData(value: old, version: CacheVersion(index: 1))
                } else {
                    _ = pair.set("a", "old", .replicated)
                }
                if isHeld { _ = pair.read("a") }
                #expect((pair.line("a")?.value == old) == isHeld)
                // Another waits to be written back.
                _ = pair.set("b", "b", .replicated)
                (pair.maxBytes, pair.maxDirtyBytes) = (0, 0)
                let refusal = isWrittenBack ? CacheRefusal.tooDirty : .outOfMemory
                guard case .written(.refused(refusal), _)? = pair.set("a", "longer", .replicated) else {
                    Issue.record("it was not refused")
                    continue
                }
                if let line = pair.line("a") { #expect(line.value == old) }
                guard case .read(let data, _)? = pair.read("a") else {
                    Issue.record("it could not be read")
                    continue
                }
                #expect(data.value == old, "written back: \(isWrittenBack), held: \(isHeld)")
            }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import SynclineCacheCore
import SynclinePrimitives
import SynclineSecrets
import SynclineTelemetry
import Testing

@testable import SynclineEncryption
@testable import SynclineFrontEndSupport
@testable import SynclinePorts
@testable import SynclineServices

@Suite("Sealed values behave like all others")
struct EncryptedCacheTests {
    private let key = EncryptionBench.key

    private func operation(_ random: inout SeededRandom, version: CacheVersion) -> CacheOperation {
        func pick<Value>(_ values: Value...) -> Value { values[Int(random.below(UInt64(values.count)))] }
        func value() -> [UInt8] { Array(pick("", "1", "2", "1.5", "text", "9223372036854775807").utf8) }
        let expiry: ExpiryChange = pick(.keep, .never, .after(0), .after(2), .after(50))
        let condition: CacheCondition =
            pick(.always, .absent, .present, .equals(value()), .differs(value()), .version(version))
        return pick(
            .set(value: value(), expiry: expiry, condition: condition, wantsOld: pick(true, false)),
            .remove(condition: condition, wantsOld: pick(true, false)),
            .expire(
                expiry,
                condition: pick(.always, .hasNone, .hasOne, .greater, .less),
                wantsValue: pick(true, false)
            ),
            .add(pick(1, -1)),
            .addDecimal(value()),
            .append(value()),
            .setRange(offset: pick(0, 3), value())
        )
    }

    @Test("pipelines of any operations have the answers, values and expiries of evaluate", arguments: [true, false])
    func model(holds: Bool) throws {
        let bench = try EncryptionBench(holds: holds)
        var (random, now) = (SeededRandom(seed: 15), UInt64(1))
        bench.cache.clock = { now }
        bench.cache.hasHits = true
        var model = CacheCurrent(value: nil, version: .zero)
        for _ in 0..<3_000 {
            now += random.below(3)
            let version = bench.cache.entries[key]?.version ?? CacheVersion(index: .max)
            (model.version, bench.results) = (version, [])
            var expected: [CacheAnswer?] = []
            for _ in 0...random.below(8) {
                let operation = operation(&random, version: version)
                let change = operation.evaluate(model, now: now)
                switch change.effect {
                case .edit: preconditionFailure("this model has only strings")
                case .none: break
                case .remove: model = CacheCurrent(value: nil, version: .zero)
                case .store(let value, let end): model = CacheCurrent(value: value, version: .zero, expiresAt: end)
                }
                expected.append(change.answer)
                bench.write(operation)
                if !bench.cache.held.isEmpty, random.chance(1, in: 3) { bench.cache.complete() }
            }
            bench.cache.completeAll()
            try #require(bench.answers == expected)
            try #require(try #require(bench.port.held(key)).value == model.value)
            if model.value != nil { try #require(bench.cache.entries[key]?.expiresAt == model.expiresAt) }
        }
    }

    @Test("only unsealed keys take the shortcut into an owned line, and they are stored as they are")
    func otherKeys() throws {
        let (bench, other) = (try EncryptionBench(), CacheKey("s"))
        bench.cache.isOwner = true
        let taken = [key, other].map { key in key.bytes.withUnsafeBytes { bench.port.setHit($0, $0, .volatile) } }
        bench.write(.append([1]), to: other)
        #expect(taken == [false, true])
        #expect(bench.cache.entries.mapValues(\.value) == [other: other.bytes + [1]])
    }

    @Test("a round waits for earlier writes, later writes wait for it, and waiting changes share it")
    func order() throws {
        let bench = try EncryptionBench(holds: true)
        bench.write(.put("0"), .put("5"), .add(1), .add(1), .put("0"))
        bench.cache.complete()
        #expect(bench.cache.calls == ["write s:k", "write s:k"])
        bench.cache.completeAll()
        #expect(bench.cache.calls.count == 5)
        #expect(bench.results[2] == .answered(.count(6), version: CacheVersion(index: 2)))
        #expect(bench.results[3] == .answered(.count(7), version: CacheVersion(index: 3)))
    }

    @Test("a lost race begins again, up to a bound", arguments: [2, EncryptingWriter.maxRounds])
    func races(count: Int) throws {
        let bench = try EncryptionBench(holds: true)
        bench.write(.add(1))
        for number in 1...count {
            try bench.rival("\(number)0")
            for _ in 0..<2 { bench.cache.complete() }
        }
        bench.cache.completeAll()
        #expect(bench.metrics.conflicts.value == UInt64(count))
        #expect(count == 2 ? bench.answers == [.count(21)] : bench.failures.map { Problem($0).kind } == [.busy])
    }

    @Test("a write that keeps losing holds its key", arguments: [true, false])
    func holdsKey(changes: Bool) throws {
        let bench = try EncryptionBench(holds: true)
        bench.write(.add(1))
        for number in 1...EncryptingWriter.roundsBeforeHold {
            try bench.rival(changes || number == 1 ? "40" : "text")
            for _ in 0..<2 { bench.cache.complete() }
        }
        bench.cache.completeAll()
        #expect(bench.cache.calls.dropFirst(4) == (changes ? ["hold s:k", "commit s:k"] : ["hold s:k"]))
        #expect(bench.answers == [changes ? .count(41) : .refused(.notInteger)])
        #expect(bench.cache.openHolds.isEmpty)
    }

    @Test("a node that keeps winning sometimes leaves the key to the others")
    func rests() throws {
        let bench = try EncryptionBench(holds: true)
        repeat {
            try #require(bench.results.count < 1_000)
            bench.write(.add(1))
            if !bench.cache.held.isEmpty { bench.cache.complete() }
            bench.loop.advanceTime(by: .milliseconds(1))
            bench.cache.completeAll()
        } while !bench.results.contains(nil)
        bench.loop.advanceTime(by: .milliseconds(1))
        bench.cache.completeAll()
        #expect(bench.answers.last == .count(Int64(bench.results.count)))
    }

    @Test("an unknown outcome is told to the whole round, which is never sent again")
    func unknown() throws {
        let bench = try EncryptionBench(holds: true)
        bench.cache.failures[key] = .unknown(reason: "r")
        bench.write(.add(1), .add(1))
        bench.cache.completeAll()
        #expect(bench.failures == [.unknown(reason: "r"), .unknown(reason: "r")])
        #expect(bench.cache.calls == ["read s:k", "write s:k"])
    }

    @Test("a guarded write shares no round with others, and is fenced even if it changes nothing")
    func guarded() throws {
        let (bench, lock) = (try EncryptionBench(holds: true), CacheLockGuard(namespace: "n", name: "l", token: 3))
        bench.write(.add(1))
        bench.write(.put("x", if: .equals([])), lock: lock)
        bench.cache.completeAll()
        bench.cache.refusal = .fenced
        bench.write(.put("x", if: .equals([])), lock: lock)
        bench.cache.completeAll()
        #expect(bench.answers == [.count(1), .notDone, .refused(.fenced)])
        #expect(bench.cache.options.map(\.lock) == [nil, lock, lock])
    }

    @Test("the waiting writes are bounded in number, bytes and time", arguments: [0, 1 << 20])
    func bounds(bytes: Int) throws {
        let (bench, value) = (try EncryptionBench(holds: true), [UInt8](repeating: 1, count: bytes))
        let room = bytes == 0 ? EncryptingWriter.maxWaiting : EncryptingWriter.maxWaitingBytes / bytes
        for _ in 0...room { bench.write(.append(value)) }
        #expect(bench.failures.map { Problem($0).kind } == [.busy])
        bench.loop.advanceTime(by: .seconds(5))
        bench.cache.completeAll()
        #expect(bench.failures.count == room + 1 - (bytes == 0 ? EncryptionRound.maxChanges : 1))
        bench.write(.append(value))
        #expect(bench.cache.held.count == 1)
    }

    @Test("the longest value leaves room for its seal")
    func longest() throws {
        let (bench, most) = (try EncryptionBench(), CacheLimits.valueBytes - 52)
        let text = String(repeating: "x", count: most)
        bench.write(.put(text + "x"), .put(text), .append([1]), .setRange(offset: UInt64(most - 1), [1]))
        #expect(bench.answers == [.refused(.tooLong), .done, .refused(.tooLong), .count(Int64(most))])
    }

    @Test("a value that does not open is neither shown nor changed, but it can be replaced")
    func unopened() throws {
        let bench = try EncryptionBench()
        bench.cache.hasHits = true
        try bench.rival("1")
        bench.cipher.ring = try KeyRing(Secret(ValueCipher.newKey))
        #expect(bench.port.held(key) == nil)
        bench.write(.add(1), .put("x", wantsOld: true), .remove(condition: .always, wantsOld: true))
        bench.write(.expire(.after(0), condition: .always, wantsValue: true), .put("x", if: .differs([])))
        #expect(bench.failures.map { Problem($0).firstWord } == Array(repeating: "KEYMISSING", count: 5))
        #expect(bench.cache.options.isEmpty && bench.metrics.failures.value == 5)
        bench.write(.put("1"), .add(1))
        #expect(bench.answers.last == .count(2))
    }

    @Test("resealing keeps the expiry, goes on past bad values, and stops at an obstacle")
    func reseal() throws {
        let (bench, request) = (try EncryptionBench(), CacheRequest.reseal(cursor: 0, count: 100))
        bench.write(.set(value: [1], expiry: .after(7), condition: .always, wantsOld: false))
        bench.cache.store(CacheKey("s:moved"), try #require(bench.cache.entries[key]).value)
        bench.cache.store(CacheKey("s:long"), Array(repeating: 0, count: CacheLimits.valueBytes))
        for name in ["other", "s:plain"] { bench.cache.store(CacheKey(name), [2]) }
        bench.cipher.ring = try ValueCipher.make(ValueCipher.newKey, ValueCipher.oldKey, "plain").ring
        bench.cache.refusals[key] = .outOfMemory
        guard case .failed(let problem) = bench.perform(request) else { throw Problem.unanswered }
        #expect(problem.kind == .partlyDone)
        bench.cache.refusals = [:]
        guard case .resealed(let page) = bench.perform(request) else { throw Problem.unanswered }
        #expect([page.checked, page.resealed, page.failed, page.problems.count] == [4, 1, 2, 2])
        #expect(bench.cache.options.last?.durability == .replicated)
        bench.cipher.ring = try KeyRing(Secret(ValueCipher.newKey))
        guard case .read(let read) = bench.perform(.read(key)) else { throw Problem.unanswered }
        #expect(read.value == [1] && read.remaining == 7)
    }

    @Test("resealing does not undo a write that overtakes it")
    func resealRace() throws {
        let bench = try EncryptionBench(holds: true)
        try bench.rival("1")
        bench.cipher.ring = try ValueCipher.make(ValueCipher.newKey, ValueCipher.oldKey).ring
        bench.port.reseal(key) { _ in }
        try bench.rival("5")
        bench.write(.add(1))
        bench.cache.completeAll()
        #expect(bench.answers == [.count(6)])
    }
}

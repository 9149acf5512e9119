// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineScriptTesting
import SynclineTestSupport
import Testing

@testable import SynclineCacheCore

@Suite("Codecs of the cache")
struct CacheCodecTests {
    private typealias Decode<Value> = (inout ByteReader) throws(DecodingError) -> Value

    /// Comes back as it was; no beginning of it passes for the whole; changed bytes are another value or an error.
    private func check<Value: Equatable>(
        _ value: Value,
        _ samples: inout CacheSamples,
        encode: (Value, inout ByteWriter) -> Void,
        decode: Decode<Value>
    ) throws {
        var writer = ByteWriter()
        encode(value, &writer)
        var reader = ByteReader(writer.bytes)
        #expect(try decode(&reader) == value)
        #expect(reader.remaining == 0)
        for count in 0..<writer.count {
            var short = ByteReader(Array(writer.bytes.prefix(count)))
            #expect(throws: DecodingError.self) { _ = try decode(&short) }
        }
        for _ in 0..<8 where writer.count > 0 {
            var bytes = writer.bytes
            bytes[Int(samples.below(UInt64(bytes.count)))] ^= UInt8(1 << samples.below(8))
            var tampered = ByteReader(bytes)
            guard let other = try? decode(&tampered) else { continue }
            var again = ByteWriter()
            encode(other, &again)
            var second = ByteReader(again.bytes)
            #expect(try decode(&second) == other)
        }
    }

    @Test(
        "requests, notices, commands and answers come back; what is cut or changed is never taken for them",
        .tags(.slow),
        .tiered
    )
    func roundTrips() throws {
        var samples = CacheSamples(seed: 11)
        for _ in 0..<1_500 {
            try check(
                samples.request(),
                &samples,
                encode: { $0.encode(into: &$1) },
                decode: { reader throws(DecodingError) in try HomeRequest(decoding: &reader) }
            )
            try check(
                samples.notice(),
                &samples,
                encode: { $0.encode(into: &$1) },
                decode: { reader throws(DecodingError) in try CacheNotice(decoding: &reader) }
            )
            try check(
                samples.command(),
                &samples,
                encode: { $0.encode(into: &$1) },
                decode: { reader throws(DecodingError) in try CacheCommand(decoding: &reader) }
            )
            try check(
                samples.bool() ? .done : .written(samples.answer(), samples.version(), earlier: samples.outcomes()),
                &samples,
                encode: { $0.encode(into: &$1) },
                decode: { reader throws(DecodingError) in try CacheResponse(decoding: &reader) }
            )
        }
    }

    @Test("the short forms of SETs come back, and a negative lifetime is refused")
    func shortForms() throws {
        var samples = CacheSamples(seed: 12)
        func comesBack<Value: ByteCodable & Equatable>(_ value: Value) throws {
            try check(value, &samples, encode: { $0.encode(into: &$1) }, decode: Value.init(decoding:))
        }
        func set(_ lifetime: Int64) -> PlainSet {
            PlainSet(
                id: RequestID(origin: .max, number: 9),
                floor: 7,
                key: CacheKey("k"),
                value: [1],
                lifetime: lifetime
            )
        }
        try comesBack(HomeRequest.sets([set(0), set(.max)]))
        try comesBack(CacheCommand.sets(SetList([set(0), set(1)])))
        try comesBack(CacheNotice.setsDone([1, .max], CacheVersion(index: 5)))
        try comesBack(CacheResponse.setsDone(skipped: [0, 3]))
        var writer = ByteWriter()
        set(-1).encode(into: &writer)
        var reader = ByteReader(writer.bytes)
        #expect(throws: DecodingError.invalidValue(what: "lifetime")) { try PlainSet(decoding: &reader) }
    }

    @Test("the forms of peer version 10 come back up to their bounds, and no further")
    func evictionAndFeeds() throws {
        var samples = CacheSamples(seed: 14)
        func comesBack<Value: ByteCodable & Equatable>(_ value: Value) throws {
            try check(value, &samples, encode: { $0.encode(into: &$1) }, decode: Value.init(decoding:))
        }
        func bounded<Value: ByteCodable & Equatable>(by limit: Int, _ make: (Int) -> Value) throws {
            try comesBack(make(2))
            for count in [limit, limit + 1] {
                var writer = ByteWriter()
                writer.put(make(count))
                var reader = ByteReader(writer.bytes)
                #expect((try? Value(decoding: &reader)) == (count == limit ? make(count) : nil))
            }
        }
        let key = CacheKey("k", in: 1)
        try comesBack(HomeRequest.synchronised(view: CacheView(), policies: .max - 2))
        try comesBack(CacheCommand.removeAll(DatabaseSet(rawValue: 0x8002)))
        try bounded(by: 1_024) { CacheCommand.evict(Array(repeating: CacheKeyVersion(key, .zero), count: $0)) }
        try bounded(by: 2_048) { HomeRequest.uses(Array(repeating: KeyTag(key.hash), count: $0)) }
        try bounded(by: 64) { HomeRequest.subscribe(.init(number: 3, prefixes: Array(repeating: [1], count: $0))) }
        try bounded(by: 64) { HomeRequest.subscribe(.init(number: 3, prefixes: [Array(repeating: 1, count: $0)])) }
        try bounded(by: 256) {
            CacheNotice.changes(.init(subscription: 3, sequence: 4, keys: Array(repeating: key, count: $0)))
        }
    }

    @Test("a lock's token stands for one operation: several under one are refused, in a command and in a request")
    func tokenOfSeveral() throws {
        func decodes(_ earlier: [CacheOperation], token: UInt64) throws -> (command: Bool, request: Bool) {
            var (command, request) = (ByteWriter(), ByteWriter())
            CacheCommand.write(CacheKey("k"), earlier: earlier, .add(1), data: nil, token: token).encode(into: &command)
            let write = CacheWrite(
                id: RequestID(origin: 1, number: 1),
                floor: 0,
                earlier: earlier,
                operation: .add(1),
                durability: .replicated,
                held: .nothing,
                token: token
            )
            HomeRequest.write(CacheKey("k"), write).encode(into: &request)
            var (commands, requests) = (ByteReader(command.bytes), ByteReader(request.bytes))
            return ((try? CacheCommand(decoding: &commands)) != nil, (try? HomeRequest(decoding: &requests)) != nil)
        }
        #expect(try decodes([], token: 7) == (true, true))
        #expect(try decodes([.add(1)], token: 0) == (true, true))
        #expect(try decodes([.add(1)], token: 7) == (false, false))
    }

    @Test("records of the journal come back; what is cut, longer or changed is never taken for them")
    func journalRecords() throws {
        var samples = CacheSamples(seed: 12)
        for _ in 0..<1_500 {
            let record = samples.record()
            let bytes = record.encoded()
            #expect(try JournalRecord(decoding: bytes) == record)
            for count in 0..<bytes.count {
                #expect(throws: DecodingError.self) { try JournalRecord(decoding: Array(bytes.prefix(count))) }
            }
            #expect(throws: DecodingError.self) { try JournalRecord(decoding: bytes + [0]) }
        }
        #expect(throws: DecodingError.self) { try JournalRecord(decoding: [3]) }
    }

    @Test(
        "no command makes a replica trap, whatever is in it, and two replicas stay equal",
        .tags(.deep),
        .tiered,
        arguments: [false, true]
    )
    func anyCommand(isWrittenBack: Bool) throws {
        for seed in UInt64(1)...60 {
            var samples = CacheSamples(seed: seed)
            var (one, other) = (CacheState(isWrittenBack: isWrittenBack), CacheState(isWrittenBack: isWrittenBack))
            for index in UInt64(1)...150 {
                let command = samples.command()
                let stamp = index * 1_000
                var effects = CacheEffects()
                let answer = one.apply(command, index: LogIndex(index), stamp: stamp, into: &effects)
                var others = CacheEffects()
                #expect(other.apply(command, index: LogIndex(index), stamp: stamp, into: &others) == answer)
            }
            var writer = ByteWriter()
            one.encode(into: &writer)
            var reader = ByteReader(writer.bytes)
            let copy = try CacheState(decoding: &reader)
            #expect(copy.digest == one.digest && other.digest == one.digest)
        }
    }

    @Test("bytes and bounds are those of the released version") func releasedFormat() {
        var samples = CacheSamples(seed: 13)
        let requests = (0..<60).map { _ in samples.request() }
        #expect(formatPin(requests, HomeRequest.encode, HomeRequest.init(decoding:)) == "f8135956 89d075d1")
        let notices = (0..<60).map { _ in samples.notice() }
        #expect(formatPin(notices, CacheNotice.encode, CacheNotice.init(decoding:)) == "99a24a8f 238a4758")
        let commands = (0..<60).map { _ in samples.command() }
        #expect(formatPin(commands, CacheCommand.encode, CacheCommand.init(decoding:)) == "5ad2eb26 ca7198d8")
    }
}

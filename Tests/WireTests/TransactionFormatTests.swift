// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineReplica
import SynclineScriptTesting
import SynclineWire
import Testing

@testable import SynclineCacheCore

@Suite("Formats of level 3")
struct TransactionFormatTests {
    private let id = TransactionID(origin: 1 << 60, number: 300)
    private let data = LineData(value: [1, 2], version: CacheVersion(index: 7, minor: 1), remaining: 900)
    private let steps = [
        TransactionStep(CacheKey("a"), if: .version(CacheVersion(index: 7)), [.add(-1), .get]),
        TransactionStep(CacheKey("b"), if: .absent),
    ]

    private func message(_ request: TransactionRequest) -> PeerMessage {
        .request(RoutedRequest(shard: ShardID(2), id: Samples.id, acknowledgedBelow: 1, request: .commit(request)))
    }

    private var messages: [PeerMessage] {
        let requests: [TransactionRequest] = [
            .hold(id, [HeldKey(CacheKey("a"), isWritten: true)], waits: true, reads: false),
            .commit(id, steps, waits: true), .prepare(id, decider: ShardID(3), steps),
            .decide(id, others: [ShardID(1), ShardID(4)], steps), .finish(id, isCommitted: true), .outcome(id),
            .release(id),
        ]
        let answers: [TransactionAnswer] = [
            .held([data]), .done([StepOutcome([.count(3), .done], data.version)]), .conflict(CacheKey("b")), .crowded,
            .refused(.tooDirty), .abandoned, .committed, .ended,
        ]
        let replies = answers.map { PeerMessage.reply(ShardID(2), Samples.id, .answer(.cache(.commit($0)))) }
        return requests.map(message) + replies + [.scripts([1, 2, 3])]
    }

    private var commands: [CacheCommand] {
        let part = TransactionPart(steps, bases: [CacheKeyData(CacheKey("a"), data)])
        let commands: [TransactionCommand] = [
            .commit(part), .prepare(id, decider: ShardID(3), part), .decide(id, others: [ShardID(1)], part),
            .finish(id, isCommitted: false), .abandon(id), .forget([id]), .refuse(nil), .refuse(.outOfMemory),
        ]
        return commands.map { .commit($0) }
    }

    private func reread<Value: ByteCodable>(_ value: Value) throws -> Value {
        var writer = ByteWriter()
        writer.put(value)
        var reader = ByteReader(writer.bytes)
        return try reader.read()
    }

    @Test("a prefix lock comes back as it was, however long its pattern")
    func prefix() throws {
        let prefix = KeyPrefix(KeyPattern(Array(repeating: 97, count: 1_000)), in: CacheDatabase.all[3])
        let requests = [false, true].map { TransactionRequest.lockPrefix(id, prefix, closes: $0) }
        #expect(try reread(requests) == requests)
        let (request, answer) = (
            TransactionRequest.awaitUnlock(id, CacheKey("a")), TransactionAnswer.locked(CacheKey("a"))
        )
        #expect(try reread(request) == request && reread(answer) == answer)
    }

    @Test("pieces, renewals and overdrafts come back as they were, and older nodes are not sent them")
    func pieces() throws {
        var step = steps[0]
        step.mayOverdraw = true
        let piece = TransactionPiece(decider: ShardID(3), number: 2, isLast: true)
        let requests: [TransactionRequest] = [.piece(id, piece, [step], waits: true), .renew(id)]
        let entry = CacheCommand.commit(.piece(id, piece, TransactionPart([step])))
        #expect(try reread(requests) == requests && reread(entry) == entry)
        #expect(
            formatPin(requests, TransactionRequest.encode, TransactionRequest.init(decoding:)) == "9243a528 456d79d5"
        )
        #expect(formatPin([entry], CacheCommand.encode, CacheCommand.init(decoding:)) == "522a10ee f163db93")
        step.defersExpiry = true
        step.credit = 1 << 30
        #expect(try reread(step) == step)
    }

    @Test("messages, entries, answers and the ledger come back as they were, and keep their bytes")
    func formats() throws {
        let responses: [CacheResponse] = [.commit(.crowded), .finished(id)]
        #expect(try reread(messages) == messages && reread(commands) == commands && reread(responses) == responses)
        #expect(formatPin(messages, PeerMessage.encode, PeerMessage.init(decoding:)) == "37df3fe9 b30663cc")
        #expect(formatPin(commands, CacheCommand.encode, CacheCommand.init(decoding:)) == "2f0fd8bd 5da34455")
        #expect(formatPin(responses, CacheResponse.encode, CacheResponse.init(decoding:)) == "96479003 492e5c8e")

        var (state, effects) = (CacheState(isWrittenBack: false), CacheEffects())
        let set = CacheOperation.set(value: [5], expiry: .after(9), condition: .always, wantsOld: false)
        let removal: [CacheOperation] = [set, .remove(condition: .always, wantsOld: false)]
        let part = TransactionPart([
            TransactionStep(CacheKey("a"), [set]), steps[1], TransactionStep(CacheKey("c"), removal),
        ])
        let open: [TransactionCommand] = [
            .prepare(id, decider: ShardID(3), part), .decide(Samples.id, others: [ShardID(1)], part), .abandon(id),
        ]
        for (index, command) in zip(UInt64(1)..., open) {
            _ = state.apply(.commit(command), index: LogIndex(index), stamp: 50, into: &effects)
        }
        #expect(
            formatPin([state.transactions], TransactionLedger.encode, TransactionLedger.init(decoding:))
                == "ed62c530 dd33774b"
        )
    }

    @Test("keys that are not in ascending order are refused, because a home would wait for itself")
    func order() {
        for steps in [steps.reversed(), [steps[0], steps[0]]] {
            #expect(throws: DecodingError.self) { try reread(message(.commit(id, steps, waits: true))) }
        }
    }

    @Test("shared holds and peeks come back as they were, and are not sent to an older peer")
    func sharesAndPeeks() throws {
        let stamp = HoldStamp(epoch: .none, number: 9)
        let requests: [Request] = [
            .commit(.share(id, [CacheKey("a")], waits: true)), .commit(.confirm(id, stamp)),
            .cache(.peek([CacheKey("a")], maxBytes: 300)),
        ]
        let answers: [CacheInformation] = [.commit(.shared(stamp, [data])), .commit(.confirmed), .peeked([data, nil])]
        let all: [PeerMessage] =
            requests.map {
                .request(RoutedRequest(shard: ShardID(2), id: Samples.id, acknowledgedBelow: 1, request: $0))
            } + answers.map { .reply(ShardID(2), Samples.id, .answer(.cache($0))) }
        #expect(try reread(all) == all)
        #expect(formatPin(all, PeerMessage.encode, PeerMessage.init(decoding:)) == "be2e8c0f 7f075651")
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import SynclineScriptTesting
import SynclineWire
import Testing

@Suite("Released formats")
struct ReleasedFormatTests {
    private static let key = CacheKey("k")
    private static let version = CacheVersion(index: 7, minor: 2)
    private static let member = CacheMember(node: NodeID(4), incarnation: 9)
    private static let view = CacheView(version: 3, members: [member])
    private static let epoch = CacheEpoch(term: 5, round: 6)
    private static let mark = BackingStoreMark(epoch: 8, runID: [1, 2])

    private let messages: [PeerMessage] = [
        .cacheRequest(ShardID(1), from: member, epoch, .read(key, number: 3)), .cacheView(view),
        .cacheNotice(ShardID(1), CacheNoticeEnvelope(to: member, epoch: epoch, notice: .invalidate(key, gid: 3))),
        .inspectLine(ticket: 1, key),
        .lineInspected(ticket: 1, LineInspection(state: .shared, version: version, leaseRemaining: 4)),
    ]
    private let requests: [Request] = [
        .queue(.purge("q")), .renewConsumer("c"), .cache(.suspect(member)), .cache(.count(.zero)),
        .cache(.removeAll(.zero)),
        .cache(.scan(cursor: 2, count: 3)),
        .queueQuery(.page("q", .dead, after: MessagePlace(time: 2, id: MessageID(rawValue: 3)), limit: 5), .lease),
    ]
    private let responses: [Response] = [
        .queue(QueueAnswer(.page([], next: MessageID(rawValue: 3)), contents: [nil, StoredMessage(bytes: [0, 0])])),
        .queue(QueueAnswer(.refused(.lanes(2)))), .cache(.lease(.long, view)), .cache(.count(3)),
        .cache(.page([key], next: 2)), .cache(.done),
    ]
    private let commands: [ShardCommand] = [
        .lock(.cancel(Samples.id)), .queue(.purge("q")), .rules(.secondRelease), .date(9),
        .cache(.backingStoreChanged(mark)),
        .cache(.backingStoreFenced(mark)), .cache(.backingStoreCleared(version)), .cache(.released([])),
    ]
    private let answers: [ShardAnswer] = [
        .lock(.noted), .queue(.noted), .cache(.done),
        .cache(.written(.count(-1), version, earlier: [CacheOutcome(.done, version)])),
    ]

    @Test("bytes and bounds are those of the released version") func releasedFormat() {
        #expect(formatPin(Samples.messages, PeerMessage.encode, PeerMessage.init(decoding:)) == "dc646777 c2ce3934")
        #expect(formatPin(Samples.records, LogRecord.encode, LogRecord.init(decoding:)) == "2a7820bc e3d6d5e3")
        #expect(formatPin(messages, PeerMessage.encode, PeerMessage.init(decoding:)) == "9d5b096 e633cf94")
        #expect(formatPin(requests, Request.encode, Request.init(decoding:)) == "9824c9b4 3c1ca1bc")
        #expect(formatPin(responses, Response.encode, Response.init(decoding:)) == "7ee5b0eb d856b7dd")
        #expect(formatPin(commands, ShardCommand.encode, ShardCommand.init(decoding:)) == "a58a1ca0 7aa485e8")
        #expect(formatPin(answers, ShardAnswer.encode, ShardAnswer.init(decoding:)) == "45b6b1de 2ce7b703")
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineWire

/// Says what the oldest released program, that of commit 51e23a5, can read. The numbers are the highest tags that its
/// decoders know, so they never change.
enum OldFormats {
    static let peerVersion: UInt16 = 1

    static func reads(_ message: PeerMessage) -> Bool {
        switch message {
        case .raft(_, .append(let request)): request.entries.allSatisfy(reads)
        case .raft(_, .snapshotChunk(let chunk)):
            chunk.snapshot.membership.isOfFounders
        case .request(let routed):
            if case .cache(let query) = routed.request {
                tag(query.encode) <= 6
            } else {
                tag(routed.request.encode) <= 7
            }
        case .reply(_, _, .answer(let response)): tag(response.encode) <= 5
        case .cacheRequest(_, _, _, let request): tag(request.encode) <= 6
        case .cacheNotice(_, let envelope): tag(envelope.notice.encode) <= 7
        default: tag(message.encode) <= 17
        }
    }

    static func reads(_ operation: PersistOperation) -> Bool {
        switch operation {
        case .entries(let entries): entries.allSatisfy(reads)
        case .snapshot(let metadata), .reset(let metadata): metadata.membership.isOfFounders
        case .hardState, .replica: tag(LogRecord(operation, of: .system).encode) <= 6
        }
    }

    /// A snapshot's state begins with its version.
    static func reads(state bytes: [UInt8]) -> Bool { bytes.first ?? 2 == 2 }

    private static func reads(_ entry: Entry) -> Bool {
        guard entry.kind == .command else { return entry.kind == .noop }
        guard let command = try? CommandEnvelope(decoding: entry.payload).command else { return false }
        if case .cache(let change) = command { return tag(change.encode) <= 11 }
        return tag(command.encode) <= 4
    }

    private static func tag(_ encode: (inout ByteWriter) -> Void) -> UInt8 {
        var writer = ByteWriter()
        encode(&writer)
        return writer.bytes[0]
    }
}

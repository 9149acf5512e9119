// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineCacheCore
import SynclineLockCore
import SynclinePlacementCore
package import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore

// The forms in which requests and answers travel between nodes. Tags are never reused; a new case gets a new one.

extension Request: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .lock(let command): writer.put(Byte(1), command)
        case .lockQuery(let query, let mode): writer.put(Byte(2), mode, query)
        case .renew(let session): writer.put(Byte(3), session)
        case .queue(let command): writer.put(Byte(4), command)
        case .queueQuery(let query, let mode): writer.put(Byte(5), mode, query)
        case .renewConsumer(let consumer): writer.put(Byte(6), consumer)
        case .cache(let query): writer.put(Byte(7), query)
        case .access(let command): writer.put(Byte(8), command)
        case .accessTable(let known): writer.put(Byte(9), known)
        case .cluster(let command): writer.put(Byte(10), command)
        case .commit(let request): writer.put(Byte(11), request)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .lock(reader.read())
        case 2:
            let mode: ReadMode = try reader.read()
            self = try .lockQuery(reader.read(), mode)
        case 3: self = try .renew(SessionID(reader.text()))
        case 4: self = try .queue(reader.read())
        case 5:
            let mode: ReadMode = try reader.read()
            self = try .queueQuery(reader.read(), mode)
        case 6: self = try .renewConsumer(Name(reader.text()))
        case 7: self = try .cache(reader.read())
        case 8: self = try .access(reader.read())
        case 9: self = try .accessTable(known: reader.read())
        case 10: self = try .cluster(reader.read())
        case 11: self = try .commit(reader.read())
        case let tag: throw .unknownTag(what: "request", value: UInt64(tag))
        }
    }
}

extension Response: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .lock(let response): writer.put(Byte(1), response)
        case .unavailable(let outcome, let reason): writer.put(Byte(2), outcome, reason)
        case .busy(let reason): writer.put(Byte(3), reason)
        case .queue(let answer) where answer.calendar.isEmpty: writer.put(Byte(4), answer.response, answer.contents)
        case .cache(let information): writer.put(Byte(5), information)
        case .queue(let answer): writer.put(Byte(6), answer.response, answer.contents, answer.calendar)
        case .access(let response): writer.put(Byte(7), response)
        case .cluster(let answer): writer.put(Byte(8), answer)
        case .several: invariantFailure("the answers to a run are sent to another node")
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .lock(reader.read())
        case 2: self = try .unavailable(reader.read(), reason: reader.text())
        case 3: self = try .busy(reason: reader.text())
        case 4: self = try .queue(QueueAnswer(reader.read(), contents: reader.read()))
        case 5: self = try .cache(reader.read())
        case 6:
            var answer = try QueueAnswer(reader.read(), contents: reader.read())
            answer.calendar = try reader.read()
            self = .queue(answer)
        case 7: self = try .access(reader.read())
        case 8: self = try .cluster(reader.read())
        case let tag: throw .unknownTag(what: "response", value: UInt64(tag))
        }
    }
}

extension RoutedRequest: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(shard, Fixed(id.origin), id.number)
        writer.put(acknowledgedBelow, acknowledged, request)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        let shard: ShardID = try reader.read()
        let id = try RequestID(origin: reader.u64(), number: reader.position("request number"))
        let below = try reader.position("request number")
        let above = try reader.list(limit: Self.maxAcknowledged, "acknowledged") { reader throws(DecodingError) in
            try reader.position("request number")
        }
        // The command begins behind the request's tag, because it has another tag in the log.
        let start = reader.offset + 1
        let request: Request = try reader.read()
        let encoded = request.isMutation ? EncodedCommand(reader, from: start) : EncodedCommand()
        self.init(
            shard: shard,
            id: id,
            acknowledgedBelow: below,
            acknowledged: above,
            request: request,
            encoded: encoded
        )
    }
}

extension RoutedReply: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .answer(let response): writer.put(Byte(1), response)
        case .notLeader(.some(let hint)): writer.put(Byte(2), hint)
        case .notLeader(.none): writer.u8(3)
        case .interrupted: writer.u8(4)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .answer(reader.read())
        case 2: self = try .notLeader(hint: NodeID(decoding: &reader))
        case 3: self = .notLeader(hint: nil)
        case 4: self = .interrupted
        case let tag: throw .unknownTag(what: "routed reply", value: UInt64(tag))
        }
    }
}

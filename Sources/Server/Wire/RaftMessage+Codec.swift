// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
package import SynclineRaftCore

extension RaftMessage: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .preVote(let request): writer.put(Byte(1), request)
        case .preVoteReply(let reply): writer.put(Byte(2), reply)
        case .vote(let request): writer.put(Byte(3), request)
        case .voteReply(let reply): writer.put(Byte(4), reply)
        case .append(let request): writer.put(Byte(5), request)
        case .appendReply(let reply): writer.put(Byte(6), reply)
        case .heartbeat(let beat): writer.put(Byte(7), beat)
        case .heartbeatReply(let reply) where reply.reluctance > .asked:
            writer.put(Byte(12), reply.term, reply.round, reply.reluctance)
        case .heartbeatReply(let reply): writer.put(Byte(8), reply)
        case .snapshotChunk(let chunk): writer.put(Byte(9), chunk)
        case .snapshotReply(let reply): writer.put(Byte(10), reply)
        case .timeoutNow(let term): writer.put(Byte(11), term)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .preVote(reader.read())
        case 2: self = try .preVoteReply(reader.read())
        case 3: self = try .vote(reader.read())
        case 4: self = try .voteReply(reader.read())
        case 5: self = try .append(reader.read())
        case 6: self = try .appendReply(reader.read())
        case 7: self = try .heartbeat(reader.read())
        case 8: self = try .heartbeatReply(reader.read())
        case 9: self = try .snapshotChunk(reader.read())
        case 10: self = try .snapshotReply(reader.read())
        case 11: self = try .timeoutNow(term: reader.term())
        case 12:
            self = try .heartbeatReply(
                HeartbeatReply(term: reader.term(), round: reader.position("round"), reluctance: reader.read())
            )
        case let tag: throw .unknownTag(what: "raft message", value: UInt64(tag))
        }
    }
}

extension VoteRequest: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(term, lastIndex, lastTerm, transfer) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(
            term: reader.term(),
            lastIndex: reader.logIndex(),
            lastTerm: reader.term(),
            transfer: reader.read()
        )
    }
}

extension VoteReply: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(term, granted) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(term: reader.term(), granted: reader.read())
    }
}

extension AppendRequest: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(term, previousIndex, previousTerm, commit)
        Entry.encode(entries, into: &writer)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        let term = try reader.term()
        let previousIndex = try reader.logIndex()
        let previousTerm = try reader.term()
        let commit = try reader.logIndex()
        let entries = try Entry.decodeList(&reader)
        if let first = entries.first, first.index != previousIndex.next {
            throw .invalidValue(what: "first entry of an append")
        }
        self.init(
            term: term,
            previousIndex: previousIndex,
            previousTerm: previousTerm,
            entries: entries,
            commit: commit
        )
    }
}

extension SnapshotChunk: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(term, snapshot, offset)
        writer.u32(checksum)
        writer.blob(bytes)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        let term = try reader.term()
        let snapshot = try SnapshotMetadata(decoding: &reader)
        let offset = try reader.position("snapshot offset")
        let checksum = try reader.u32()
        let bytes = try reader.blob("snapshot chunk")
        guard offset <= snapshot.size, UInt64(bytes.count) <= snapshot.size - offset else {
            throw .invalidValue(what: "snapshot chunk range")
        }
        self.init(term: term, snapshot: snapshot, offset: offset, bytes: bytes, checksum: checksum)
    }
}

extension AppendReply: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(term, accepted, index, hintIndex, hintTerm) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(
            term: reader.term(),
            accepted: reader.read(),
            index: reader.logIndex(),
            hintIndex: reader.logIndex(),
            hintTerm: reader.term()
        )
    }
}

extension Heartbeat: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(term, commit, round) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(term: reader.term(), commit: reader.logIndex(), round: reader.position("round"))
    }
}

extension HeartbeatReply: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(term, round, reluctance > .willing) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(
            term: reader.term(),
            round: reader.position("round"),
            reluctance: reader.bool() ? .asked : .willing
        )
    }
}

extension SnapshotReply: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(term, index, nextOffset, installed) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(
            term: reader.term(),
            index: reader.logIndex(),
            nextOffset: reader.position("snapshot offset"),
            installed: reader.read()
        )
    }
}

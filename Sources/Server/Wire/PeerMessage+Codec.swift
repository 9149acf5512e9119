// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePlacementCore
package import SynclinePrimitives
import SynclineRaftCore
package import SynclineReplica

extension PeerMessage: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .raft(let shard, let message): writer.put(Byte(1), shard, message)
        case .digest(let shard, let index, let hash): writer.put(Byte(2), shard, index, Fixed(hash))
        case .request(let request):
            writer.put(Byte(request.follows == nil ? 3 : 31), request)
            if let earlier = request.follows { writer.put(earlier) }
        case .reply(let shard, let id, let reply): writer.put(Byte(4), shard, PeerRequestID(id: id), reply)
        case .ownerWaits(let shard, let term, let waits): writer.put(Byte(5), shard, term, waits)
        case .watch(let shard, let isWanted): writer.put(Byte(6), shard, isWanted)
        case .events(let shard, let events): writer.put(Byte(7), shard, events)
        case .confirmWaits(let shard, let query, let waits):
            writer.put(Byte(8), shard, Fixed(query), waits.map(PeerRequestID.init(id:)))
        case .waitsConfirmed(let shard, let query, let waits):
            writer.put(Byte(9), shard, Fixed(query), waits.map(PeerRequestID.init(id:)))
        case .abortWait(let shard, let id, let cycle): writer.put(Byte(10), shard, PeerRequestID(id: id), cycle)
        case .cacheRequest(let shard, let from, let epoch, let request):
            writer.put(Byte(11), shard, from, epoch, request)
        case .cacheNotice(let shard, let envelope):
            writer.put(Byte(12), shard, envelope.to, envelope.epoch, envelope.notice)
        case .cacheView(let view): writer.put(Byte(13), view)
        case .inspectLine(let ticket, let key): writer.put(Byte(14), ticket, key)
        case .lineInspected(let ticket, let inspection): writer.put(Byte(15), ticket, inspection)
        case .flushLines(let ticket, let within): writer.put(Byte(16), ticket, within)
        case .linesFlushed(let ticket, let report):
            writer.put(Byte(17), ticket, UInt64(report.lines), UInt64(report.left))
        case .question(let ticket, let payload):
            writer.put(Byte(18), ticket)
            writer.blob(payload)
        case .answer(let ticket, let payload):
            writer.put(Byte(19), ticket)
            writer.blob(payload)
        case .member(let shard, let from, let to, let message): writer.put(Byte(20), shard, from, to, message)
        case .map(let map): writer.put(Byte(21), map)
        case .report(let report): writer.put(Byte(22), report)
        case .scripts(let message): writer.put(Byte(24), Blob(message))
        case .note(let shard, let note): writer.put(Byte(25), shard, note)
        case .health(let report): writer.put(Byte(26), report)
        case .sealing(let claims): writer.put(Byte(27), claims)
        case .pulse(let pulse): writer.put(Byte(28), pulse)
        case .channels(let message): writer.put(Byte(29), Blob(message))
        case .store(let report): writer.put(Byte(30), report)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .raft(reader.read(), reader.read())
        case 2: self = try .digest(reader.read(), index: reader.logIndex(), hash: reader.u64())
        case 3: self = try .request(reader.read())
        case 31: self = try .request(reader.followingRequest())
        case 4: self = try .reply(reader.read(), reader.requestID(), reader.read())
        case 5: self = try .ownerWaits(reader.read(), reader.term(), reader.elements())
        case 6: self = try .watch(reader.read(), reader.read())
        case 7: self = try .events(reader.read(), reader.elements())
        case 8: self = try .confirmWaits(reader.read(), query: reader.u64(), reader.requestIDs())
        case 9: self = try .waitsConfirmed(reader.read(), query: reader.u64(), reader.requestIDs())
        case 10: self = try .abortWait(reader.read(), reader.requestID(), cycle: reader.elements())
        case 11: self = try .cacheRequest(reader.read(), from: reader.read(), reader.read(), reader.read())
        case 12:
            self = try .cacheNotice(
                reader.read(),
                CacheNoticeEnvelope(to: reader.read(), epoch: reader.read(), notice: reader.read())
            )
        case 13: self = try .cacheView(reader.read())
        case 14: self = try .inspectLine(ticket: reader.read(), reader.read())
        case 15: self = try .lineInspected(ticket: reader.read(), reader.read())
        case 16: self = try .flushLines(ticket: reader.read(), within: reader.read())
        case 17:
            let ticket = try reader.varint()
            let (lines, left) = (try reader.varint(), try reader.varint())
            guard left <= lines, lines <= UInt64(Int32.max) else { throw .invalidValue(what: "flushed lines") }
            self = .linesFlushed(ticket: ticket, CacheFlushReport(lines: Int(lines), left: Int(left)))
        case 18: self = try .question(ticket: reader.read(), reader.blob())
        case 19: self = try .answer(ticket: reader.read(), reader.blob())
        case 20: self = try .member(reader.read(), from: reader.read(), to: reader.read(), reader.read())
        case 21: self = try .map(reader.read())
        case 22: self = try .report(reader.read())
        case 24: self = try .scripts(reader.blob())
        case 25: self = try .note(reader.read(), reader.read())
        case 26: self = try .health(reader.read())
        case 27: self = try .sealing(reader.read())
        case 28: self = try .pulse(reader.read())
        case 29: self = try .channels(reader.blob())
        case 30: self = try .store(reader.read())
        case let tag: throw .unknownTag(what: "peer message", value: UInt64(tag))
        }
    }
}

extension ByteReader {
    fileprivate mutating func followingRequest() throws(DecodingError) -> RoutedRequest {
        var request: RoutedRequest = try read()
        request.follows = try position("request number")
        return request
    }
}

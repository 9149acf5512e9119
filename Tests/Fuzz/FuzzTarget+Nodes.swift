// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineReplica

@testable import SynclineStorage
@testable import SynclineWire

/// The decoders of what nodes send and store. The first byte of an input says what the rest is. Checksums are added or
/// passed over, since hardly any changed input would get beyond them.
extension FuzzTarget {
    enum LogPart: UInt8 { case command, record }
    enum SnapshotPart: UInt8 { case state, stateBesideRedis, manifest }

    static let peerFrame = FuzzTarget(name: "peer-frame") {
        try NodeSamples.shared.get().frames
    } run: { input in
        _ = try? PeerFrame.header(input)
        guard let type = input.first.flatMap(FrameType.init) else { return }
        let body = Array(input.dropFirst())
        let header = FrameHeader(type: type, bodyBytes: body.count, checksum: Checksum.crc32c(input))
        switch type {
        case .hello: _ = try Handshake.decodeHello(header, body: body)
        case .helloReply: _ = try Handshake.decodeReply(header, body: body)
        case .discovery: _ = try DiscoveryFrame.decodeDiscovery(header, body: body)
        case .discoveryAnswer: _ = try DiscoveryFrame.decodeAnswer(header, body: body)
        case .messages:
            var writer = ByteWriter()
            try PeerFrame.encode(PeerFrame.decode(header, body: body), into: &writer)
        }
    }

    static let logEntry = FuzzTarget(name: "log-entry") {
        try NodeSamples.shared.get().entries
    } run: { input in
        let body = Array(input.dropFirst())
        switch input.first.flatMap(LogPart.init) {
        case .command: try checkRoundTrip(of: body) { try CommandEnvelope(decoding: $0).encoded() }
        case .record:
            var reader = ByteReader(body)
            _ = try LogRecord(decoding: &reader)
        case nil: break
        }
    }

    static let snapshot = FuzzTarget(name: "snapshot") {
        try NodeSamples.shared.get().snapshots
    } run: { input in
        guard let part = input.first.flatMap(SnapshotPart.init) else { return }
        let body = Array(input.dropFirst())
        guard part != .manifest else { return _ = try BodyManifestCodec.decode(body) }
        var limits = ShardLimits()
        limits.isCacheWrittenBack = part == .stateBesideRedis
        try checkRoundTrip(of: body) { bytes in
            let state = try ShardState(decoding: bytes, shard: .system, limits: limits)
            return state.rules >= .previous ? state.encoded() : bytes
        }
    }

    /// A node that accepts something writes it again, and must be able to start from that.
    private static func checkRoundTrip(of bytes: [UInt8], through recode: ([UInt8]) throws -> [UInt8]) throws {
        let written = try recode(bytes)
        do { _ = try recode(written) } catch { preconditionFailure("What was written again is refused: \(error)") }
    }
}

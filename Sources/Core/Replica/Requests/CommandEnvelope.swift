// SPDX-License-Identifier: Apache-2.0
package import SynclineLockCore
package import SynclinePrimitives
import SynclineQueueCore

/// The payload of a command entry: the command, who asked for it, and the leader's time stamp.
package struct CommandEnvelope: Sendable, Equatable {
    /// Milliseconds of cluster time: the only clock that apply sees.
    package var stamp: UInt64
    package var request: RequestID
    package var acknowledgedBelow: UInt64
    package var acknowledged: [UInt64]
    package var command: ShardCommand

    package init(
        stamp: UInt64,
        request: RequestID,
        acknowledgedBelow: UInt64 = 0,
        acknowledged: [UInt64] = [],
        command: ShardCommand
    ) {
        self.stamp = stamp
        self.request = request
        self.acknowledgedBelow = acknowledgedBelow
        self.acknowledged = acknowledged
        self.command = command
    }

    /// Raised when a version writes something that an older one must not skip.
    private static let version: UInt8 = 2

    package func encoded() -> [UInt8] {
        var writer = ByteWriter(capacity: 96)
        encode(into: &writer)
        return writer.bytes
    }

    func encode(_ encoded: EncodedCommand = EncodedCommand(), into writer: inout ByteWriter) {
        writer.put(Byte(Self.version), stamp, Fixed(request.origin), request.number)
        writer.put(acknowledgedBelow, acknowledged)
        command.encode(encoded, into: &writer)
    }

    package init(decoding bytes: [UInt8]) throws(DecodingError) {
        var reader = ByteReader(bytes)
        (stamp, request, acknowledgedBelow, acknowledged) = try Self.head(&reader)
        command = try ShardCommand(decoding: &reader)
        try reader.expectEnd()
    }

    private typealias Head = (stamp: UInt64, request: RequestID, acknowledgedBelow: UInt64, acknowledged: [UInt64])

    /// All but the command.
    private static func head(_ reader: inout ByteReader) throws(DecodingError) -> Head {
        try reader.version(Self.version, "command")
        let stamp = try reader.varint()
        let request = RequestID(origin: try reader.u64(), number: try reader.varint())
        let below = try reader.varint()
        return (stamp, request, below, try reader.list(limit: RoutedRequest.maxAcknowledged, "acknowledged"))
    }

    /// The queue command in an entry's payload, still encoded; nil when it is another's.
    static func queueCommand(in payload: [UInt8]) throws(DecodingError) -> ByteReader? {
        var reader = ByteReader(payload)
        _ = try head(&reader)
        return try ShardCommand.isQueue(&reader) ? reader : nil
    }
}

extension LockCommand {
    /// Whether the answer may be put off until a lock is free.
    package var mayWait: Bool {
        switch self {
        case .acquire(let acquire): acquire.wait != .none
        case .convert(let convert): convert.wait != .none
        default: false
        }
    }

    /// Whether a full disk refuses it: what ends or gives back something is let through on the log's reserve.
    package var needsRoom: Bool {
        switch self {
        case .openSession, .acquire, .convert: true
        case .closeSession, .release, .breakLock, .cancel, .expireSession, .timeoutWait, .endLockDelay, .abortWait:
            false
        }
    }
}

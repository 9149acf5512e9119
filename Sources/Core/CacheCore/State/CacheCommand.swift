// SPDX-License-Identifier: Apache-2.0
package import Primitives

/// A change of a shard's cache state, in its log. All but `join` and `remove` are proposed by the shard's home.
package enum CacheCommand: Sendable, Equatable {
    /// A client's write, after earlier ones of the same node.
    case write(CacheKey, WritePayload)
    /// Owners' unlogged data reaches the log.
    case persist([CacheKeyData])
    /// Those that still have these versions and whose time has come.
    case expire([CacheKeyVersion])
    /// FLUSHALL.
    case removeAll
    /// The backing store has these versions.
    case flushed([CacheKeyVersion])
    /// What the backing store has and the state need not keep any longer.
    case released([CacheKeyVersion])
    /// The backing store is not what it was: it was met for the first time, has lost data, or another process answers.
    /// All that is still held has to reach it again.
    case backingStoreChanged(BackingStoreMark)
    /// A leader has raised its fence in the backing store, and found what was confirmed to be there.
    case backingStoreFenced(BackingStoreMark)
    /// What stood in the backing store before the removal of everything (FLUSHALL) with this version is gone from it.
    case backingStoreCleared(CacheVersion)
    /// To the system shard: who may hold lines.
    case join(CacheMember)
    case remove(CacheMember)

    /// Entries of one `persist`, `expire`, `flushed` or `released`.
    package static let maxBatch = 1_024
    /// Keys and values of one `persist`, beyond which the next one goes into another.
    package static let maxBatchBytes = 64 << 10

    package static func write(
        _ key: CacheKey,
        earlier: [CacheOperation] = [],
        _ operation: CacheOperation,
        data: LineData?,
        token: UInt64
    ) -> CacheCommand {
        .write(key, WritePayload(earlier: earlier, operation, data: data, token: token))
    }

    /// Of whose transactions it is a part, if a home proposed it; none: of all.
    var keys: [CacheKey] {
        switch self {
        case .write(let key, _): [key]
        case .persist(let entries): entries.map(\.key)
        case .expire(let entries): entries.map(\.key)
        case .removeAll, .flushed, .released, .backingStoreChanged, .backingStoreFenced, .backingStoreCleared, .join,
            .remove:
            []
        }
    }
}

package struct CacheKeyData: Sendable, Equatable {
    package var key: CacheKey
    package var data: LineData

    package init(_ key: CacheKey, _ data: LineData) {
        self.key = key
        self.data = data
    }
}

package struct CacheKeyVersion: Sendable, Equatable {
    package var key: CacheKey
    package var version: CacheVersion

    package init(_ key: CacheKey, _ version: CacheVersion) {
        self.key = key
        self.version = version
    }
}

/// The state machine's answer to a command.
package enum CacheResponse: Sendable, Equatable {
    /// With the key's version after it. The operations that changed something are numbered in their order: the first
    /// makes the version of the entry's index, each further one the next minor.
    case written(CacheAnswer, CacheVersion, earlier: [CacheOutcome] = [])
    case done
}

extension CacheCommand {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .write(let key, let payload):
            writer.u8(1)
            writer.blob(key.bytes)
            writer.earlier(payload.earlier)
            payload.operation.encode(into: &writer)
            writer.bool(payload.data != nil)
            payload.data?.encode(into: &writer)
            writer.varint(payload.token)
        case .persist(let entries):
            writer.u8(2)
            writer.varint(UInt64(entries.count))
            for entry in entries {
                writer.blob(entry.key.bytes)
                entry.data.encode(into: &writer)
            }
        case .expire(let entries):
            writer.u8(3)
            writer.keyVersions(entries)
        case .removeAll: writer.u8(4)
        case .flushed(let entries):
            writer.u8(5)
            writer.keyVersions(entries)
        case .join(let member):
            writer.u8(6)
            member.encode(into: &writer)
        case .remove(let member):
            writer.u8(7)
            member.encode(into: &writer)
        case .released(let entries):
            writer.u8(8)
            writer.keyVersions(entries)
        case .backingStoreChanged(let mark):
            writer.u8(9)
            mark.encode(into: &writer)
        case .backingStoreCleared(let version):
            writer.u8(10)
            version.encode(into: &writer)
        case .backingStoreFenced(let mark):
            writer.u8(11)
            mark.encode(into: &writer)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1:
            let key = try reader.cacheKey()
            let earlier = try reader.earlierOperations()
            self = .write(
                key,
                earlier: earlier,
                try CacheOperation(decoding: &reader),
                data: try reader.bool() ? try LineData(decoding: &reader) : nil,
                token: try reader.token(after: earlier)
            )
        case 2: self = .persist(try reader.keyData())
        case 3: self = .expire(try reader.keyVersions())
        case 4: self = .removeAll
        case 5: self = .flushed(try reader.keyVersions())
        case 6: self = .join(try CacheMember(decoding: &reader))
        case 7: self = .remove(try CacheMember(decoding: &reader))
        case 8: self = .released(try reader.keyVersions())
        case 9: self = .backingStoreChanged(try BackingStoreMark(decoding: &reader))
        case 10: self = .backingStoreCleared(try CacheVersion(decoding: &reader))
        case 11: self = .backingStoreFenced(try BackingStoreMark(decoding: &reader))
        case let tag: throw .unknownTag(what: "cache command", value: UInt64(tag))
        }
    }

    /// Whether a full disk refuses it.
    package var needsRoom: Bool {
        switch self {
        case .write(_, let payload): if case .remove = payload.operation { false } else { true }
        case .persist, .expire, .removeAll, .flushed, .released, .backingStoreChanged, .backingStoreFenced,
            .backingStoreCleared, .join,
            .remove:
            false
        }
    }
}

extension CacheResponse {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .written(let answer, let version, let earlier):
            writer.u8(1)
            answer.encode(into: &writer)
            version.encode(into: &writer)
            writer.earlier(earlier)
        case .done: writer.u8(2)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1:
            self = .written(
                try CacheAnswer(decoding: &reader),
                try CacheVersion(decoding: &reader),
                earlier: try reader.earlierOutcomes()
            )
        case 2: self = .done
        case let tag: throw .unknownTag(what: "cache response", value: UInt64(tag))
        }
    }
}

extension ByteWriter {
    fileprivate mutating func keyVersions(_ entries: [CacheKeyVersion]) {
        varint(UInt64(entries.count))
        for entry in entries {
            blob(entry.key.bytes)
            entry.version.encode(into: &self)
        }
    }
}

extension ByteReader {
    fileprivate mutating func keyVersions() throws(DecodingError) -> [CacheKeyVersion] {
        var entries: [CacheKeyVersion] = []
        for _ in 0..<(try count(limit: CacheCommand.maxBatch, "cache entries")) {
            entries.append(CacheKeyVersion(try cacheKey(), try CacheVersion(decoding: &self)))
        }
        return entries
    }

    fileprivate mutating func keyData() throws(DecodingError) -> [CacheKeyData] {
        var entries: [CacheKeyData] = []
        for _ in 0..<(try count(limit: CacheCommand.maxBatch, "cache entries")) {
            entries.append(CacheKeyData(try cacheKey(), try LineData(decoding: &self)))
        }
        return entries
    }
}

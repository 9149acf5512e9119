// SPDX-License-Identifier: Apache-2.0
package import SynclineAccessCore
package import SynclineCacheCore
package import SynclineLockCore
package import SynclinePlacementCore
package import SynclinePrimitives
package import SynclineQueueCore

/// A change of a shard's state, of whichever service. Tags are never reused (the versioning rule).
package enum ShardCommand: Sendable, Equatable {
    indirect case lock(LockCommand)
    indirect case queue(QueueCommand)
    indirect case cache(CacheCommand)
    /// To the system shard: from now on this table says which nodes hold each shard. Taken if it follows the one that
    /// stands, or is the first.
    indirect case placement(PlacementTable)
    /// From the next entry on the log is applied by these rules, unless newer ones stand already.
    case rules(RuleSet)
    /// The leader's wall clock, in milliseconds since 1970.
    case date(UInt64)
    /// The replacement for `date` from rule set 3 on.
    indirect case clock(ClockEntry)
    indirect case access(AccessCommand)
    indirect case cluster(ClusterCommand)

    private static let lockTag: UInt8 = 1
    private static let queueTag: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .lock(let command): writer.put(Byte(Self.lockTag), command)
        case .queue(let command): writer.put(Byte(Self.queueTag), command)
        case .placement(let table): writer.put(Byte(3), table)
        case .cache(let command): writer.put(Byte(4), command)
        case .rules(let rules): writer.put(Byte(5), rules)
        case .date(let milliseconds): writer.put(Byte(6), milliseconds)
        case .access(let command): writer.put(Byte(7), command)
        case .cluster(let command): writer.put(Byte(8), command)
        case .clock(let entry): writer.put(Byte(9), entry)
        }
    }

    /// - Parameter encoded: what follows the tag, or nothing when it is not known.
    func encode(_ encoded: EncodedCommand, into writer: inout ByteWriter) {
        switch self {
        case .lock where !encoded.isEmpty: writer.u8(Self.lockTag)
        case .queue where !encoded.isEmpty: writer.u8(Self.queueTag)
        default: return encode(into: &writer)
        }
        encoded.encode(into: &writer)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case Self.lockTag: self = .lock(try LockCommand(decoding: &reader))
        case Self.queueTag: self = .queue(try QueueCommand(decoding: &reader))
        case 3: self = .placement(try PlacementTable(decoding: &reader))
        case 4: self = .cache(try CacheCommand(decoding: &reader))
        case 5: self = .rules(try reader.read())
        case 6: self = .date(try reader.varint())
        case 7: self = .access(try reader.read())
        case 8: self = .cluster(try reader.read())
        case 9: self = .clock(try reader.read())
        case let tag: throw .unknownTag(what: "shard command", value: UInt64(tag))
        }
    }

    /// Whether the encoded command is one of queues; the reader then stands before it.
    static func isQueue(_ reader: inout ByteReader) throws(DecodingError) -> Bool { try reader.u8() == queueTag }

    /// Whether the answer may be put off until there is a lock or a message.
    package var mayWait: Bool {
        switch self {
        case .lock(let command): command.mayWait
        case .queue(let command): command.mayWait
        case .cache, .placement, .rules, .date, .clock, .access, .cluster: false
        }
    }

    /// Whether a full disk refuses it: what ends or gives back something is let through on the log's reserve.
    package var needsRoom: Bool {
        switch self {
        case .lock(let command): command.needsRoom
        case .queue(let command): command.needsRoom
        case .cache(let command): command.needsRoom
        case .access(let command): command.needsRoom
        case .placement, .rules, .date, .clock, .cluster: false
        }
    }

    /// Whether a leader may log it while the shard has the rules of an older release.
    var mayPrecedeRules: Bool {
        switch self {
        case .rules, .clock: true
        default: false
        }
    }
}

/// The state machine's answer to a change: what a retry is given again.
package enum ShardAnswer: Sendable, Equatable {
    case lock(LockResponse)
    case queue(QueueResponse)
    case cache(CacheResponse)
    indirect case access(AccessResponse)
    indirect case cluster(ClusterAnswer)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .lock(let response): writer.put(Byte(1), response)
        case .queue(let response): writer.put(Byte(2), response)
        case .cache(let response): writer.put(Byte(3), response)
        case .access(let response): writer.put(Byte(7), response)
        case .cluster(let answer): writer.put(Byte(8), answer)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = .lock(try LockResponse(decoding: &reader))
        case 2: self = .queue(try QueueResponse(decoding: &reader))
        case 3: self = .cache(try CacheResponse(decoding: &reader))
        case 7: self = .access(try reader.read())
        case 8: self = .cluster(try reader.read())
        case let tag: throw .unknownTag(what: "shard answer", value: UInt64(tag))
        }
    }
}

/// The bounds of a shard's state machines: the same on every replica.
package struct ShardLimits: Sendable, Equatable {
    package var locks = LockLimits()
    package var queues = QueueLimits()
    /// The cache's backing store is Redis: the state holds what is to be written back.
    package var isCacheWrittenBack = false
    /// This node's policies. Applying the log does not depend on them.
    package var cachePolicies = StorePolicies.none
    #if PLANTED_BUGS
        package private(set) var plantedBug: PlantedClusterBug?

        package func planting(_ bug: PlantedClusterBug?) -> ShardLimits {
            var limits = self
            limits.plantedBug = bug
            return limits
        }

        private(set) var plantedTransactionBug: PlantedTransactionBug?

        package func planting(commitBug: PlantedTransactionBug?) -> ShardLimits {
            var limits = self
            limits.plantedTransactionBug = commitBug
            return limits
        }
    #endif

    package init(
        locks: LockLimits = LockLimits(),
        queues: QueueLimits = QueueLimits(),
        isCacheWrittenBack: Bool = false
    ) {
        self.locks = locks
        self.queues = queues
        self.isCacheWrittenBack = isCacheWrittenBack
    }
}

/// What applying one entry brought about.
package struct ShardEffects: Sendable {
    package var locks = LockEffects()
    package var queues = QueueEffects()
    package var cache = CacheEffects()
    /// Answers that became due, in the order of their making.
    package private(set) var answers: [(request: RequestID, answer: ShardAnswer)] = []
    /// Somebody waits for answers: not on a follower.
    var isAnswering = true

    package init() {}

    mutating func answer(_ request: RequestID, _ answer: ShardAnswer) {
        if isAnswering { answers.append((request, answer)) }
    }

    /// Makes room for the next entry's. What watchers are told stays, and is handed on for many entries at once.
    mutating func removeAllButEvents() {
        locks.responses.clear()
        locks.timers.clear()
        queues.responses.clear()
        queues.timers.clear()
        queues.deadBodies.clear()
        cache.removeAll()
        answers.clear()
    }

    package mutating func removeAll() {
        locks.removeAll()
        queues.removeAll()
        cache.removeAll()
        answers.clear()
    }
}

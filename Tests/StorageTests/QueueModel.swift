// SPDX-License-Identifier: Apache-2.0
import Glibc
import Synchronization
import SynclinePrimitives
import SynclineRaftCore
import SynclineWire
import Testing

@testable import SynclineStorage

/// What a shard's state knows of its messages, and what of them the log still holds.
struct QueueModel: Sendable {
    struct Message: Sendable {
        var id: UInt64
        var body: [UInt8]
    }

    private(set) var index: UInt64 = 0
    /// Ascending by id.
    private(set) var live: [Message] = []
    /// Every message of the log after the snapshot before, acknowledged or not, and some of older entries.
    private(set) var logged: [Message] = []
    private var random: SeededRandom

    init(seed: UInt64) { random = SeededRandom(seed: seed) }

    mutating func publish(_ count: Int, bytes: ClosedRange<Int>) {
        for _ in 0..<count {
            index += 1
            for ordinal in 0...random.below(3) {
                let size = bytes.lowerBound + Int(random.below(UInt64(bytes.count)))
                let start = random.next()
                let body = (0..<size).map { UInt8(truncatingIfNeeded: start &+ UInt64($0) &* 7) }
                let message = Message(id: index << 12 | ordinal, body: body)
                live.append(message)
                logged.append(message)
            }
        }
    }

    /// Acknowledges about this many of a hundred, of the messages whose place is in the range given by fractions.
    mutating func acknowledge(_ percent: UInt64, from: Double = 0, to: Double = 1) {
        let range = Int(Double(live.count) * from)..<Int(Double(live.count) * to)
        var kept: [Message] = []
        for (position, message) in live.enumerated()
        where !range.contains(position) || !random.chance(percent, in: 100) {
            kept.append(message)
        }
        live = kept
        index += 1
    }

    /// A snapshot of now is recorded. A short tail of the log stays all the same.
    mutating func recorded() { logged = Array(logged.suffix(5)) }

    /// As if no snapshot had been taken yet.
    mutating func relog() { logged = live }

    mutating func below(_ bound: UInt64) -> UInt64 { random.below(bound) }

    var state: [UInt8] { live.flatMap { [UInt8(truncatingIfNeeded: $0.id >> 12), UInt8(truncatingIfNeeded: $0.id)] } }

    var contents: SnapshotContents {
        SnapshotContents(
            state: { $0.raw(state) },
            forEachFresh: { [logged] body throws(StorageError) in
                for message in logged {
                    let outcome = message.body.withUnsafeBytes { raw in
                        Result { () throws(StorageError) in try body(message.id, raw) }
                    }
                    try outcome.get()
                }
            },
            forEachLive: { [live] from, body in
                var low = 0
                var high = live.count
                while low < high {
                    let middle = (low + high) / 2
                    if live[middle].id < from { low = middle + 1 } else { high = middle }
                }
                while low < live.count, body(live[low].id) { low += 1 }
            }
        )
    }

    /// Every live message can be read, byte for byte.
    func expectReadable(in bodies: BodyManifest, _ comment: Comment? = nil) throws {
        let store = BodyStore(bodies)
        var cached: (key: BodyBlockKey, block: BodyBlock)?
        var wrong = 0
        for message in live {
            guard let reference = store.block(containing: message.id) else {
                wrong += 1
                continue
            }
            if cached?.key != reference.key { cached = (reference.key, try store.read(reference)) }
            if cached?.block.body(of: message.id) != message.body { wrong += 1 }
        }
        #expect(wrong == 0, comment)
    }
}

extension SnapshotSettings {
    /// Many blocks and segments out of a few kilobytes.
    static var small: SnapshotSettings {
        var settings = SnapshotSettings()
        settings.segmentBytes = 4096
        settings.blockBytes = 300
        settings.mergeBytes = 1024
        settings.pieceBytes = 700
        settings.syncBytes = 1500
        settings.openFiles = 3
        settings.reserveBytes = 0
        return settings
    }
}

extension SnapshotDirectory {
    func take(_ shard: ShardID, _ model: QueueModel, previous: BodyManifest) throws(StorageError) -> (
        metadata: SnapshotMetadata, bodies: BodyManifest
    ) {
        try write(
            shard,
            index: LogIndex(model.index),
            term: Term(1),
            membership: metadata(1).membership,
            previous: previous,
            model.contents
        )
    }

    /// The files that a snapshot needs and no others.
    func expectedNames(_ shard: ShardID, _ metadata: SnapshotMetadata, _ bodies: BodyManifest) -> [String] {
        ([folder(shard).name(metadata)] + bodies.infos.map(\.name.fileName)).sorted()
    }

    func presentNames(_ shard: ShardID) throws -> [String] { try folder(shard).names() }
}

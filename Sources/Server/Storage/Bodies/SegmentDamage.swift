// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclinePrimitives

/// What is known about a damaged body segment. The file is never changed: the live bodies of its bad blocks are fetched
/// from other replicas and kept here, until the next snapshot has written the segment anew.
struct SegmentDamage: Sendable {
    var blocks: Set<Int> = []
    var patches: [Int: BodyBlock] = [:]
    /// Every block has been read since the first damage was found.
    var isSurveyed = false

    var unmended: [Int] { blocks.filter { patches[$0] == nil }.sorted() }
}

extension BodySegment {
    /// - Parameter block: nil for the file's header or footer, of which memory has a copy.
    func note(_ error: StorageError, block: Int?) {
        let isNews = damage.withLock { known in
            let isFirst = known == nil
            if isFirst { known = SegmentDamage() }
            return block.map { known?.blocks.insert($0).inserted == true } ?? isFirst
        }
        if isNews { files.onDamage(shard, error) }
    }

    /// A segment that cannot be read whole stays, so that snapshots go on while no replica has the bodies.
    func action(planned: CompactionPlan.Action) -> CompactionPlan.Action {
        guard planned != .drop, let known = damage.withLock({ $0 }) else { return planned }
        return known.unmended.isEmpty ? .rewrite : .keep
    }
}

extension BodyManifest {
    package var isDamaged: Bool { segments.contains { $0.damage.withLock { $0 != nil } } }

    /// The next snapshot would rewrite a damaged segment.
    package var hasMendedSegment: Bool { segments.contains { $0.damage.withLock { $0?.unmended.isEmpty == true } } }

    /// The blocks whose bodies are still to be fetched, by segment.
    package var unmendedBlocks: [[BodyBlockRef]] {
        segments.compactMap { segment in
            segment.damage.withLock { $0?.unmended }?.map { BodyBlockRef(segment: segment, position: $0) }
        }
    }

    /// Finds the other bad blocks of damaged segments, each of which would make a snapshot fail. It waits for the disk.
    package func surveyDamage() {
        for segment in segments where segment.damage.withLock({ $0?.isSurveyed == false }) {
            for position in segment.index.blocks.indices { _ = try? segment.readRaw(position) }
            segment.damage.withLock { $0?.isSurveyed = true }
        }
    }
}

extension BodyBlockRef {
    /// - Parameter bodies: all that are live in the block's range, ascending by id.
    package func mend(with bodies: [(id: UInt64, bytes: [UInt8])]) {
        let patch = BodyBlock(bodies)
        segment.damage.withLock { $0?.patches[position] = patch }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A sample that is too large for one operation. Nothing is removed before all is drawn, since a read may be refused.
struct Draw: Sendable {
    private let type: CollectionType
    private let count: Int
    private let sampling: Sampling
    private var random: SeededRandom
    private(set) var drawn: Members
    private var names = CollectionValue(.set)
    private var undeleted = Members.empty

    /// - Precondition: The collection has more members than that, unless they may repeat.
    init(_ count: Int, from type: CollectionType, by sampling: Sampling, seed: UInt64) throws(CollectionRefusal) {
        guard count <= CollectionLimits.drawnMembers else { throw .sampleTooLarge }
        self.type = type
        self.count = count
        self.sampling = sampling
        random = SeededRandom(seed: seed)
        drawn = Members(layout: type.layout)
    }

    var isDone: Bool { drawn.count == count && undeleted.count == 0 }
    var bytes: Int { drawn.bytes + names.bytes }

    mutating func advance(on keys: inout some CollectionKeys, at place: Int, limits: CollectionLimits)
        throws(CollectionRefusal)
    {
        guard drawn.count < count else {
            let batch = undeleted.takeFirst(limits.batchMembers, maxBytes: CollectionLimits.pageBytes)
            try keys.ask(.init(type, .delete(batch.all.map(\.name))), at: place)
            return
        }
        let sample = CollectionOperation.Action.sample(
            count: min(count, limits.batchMembers),
            sampling == .repeating ? .repeating : .distinct,
            seed: random.next()
        )
        guard case .members(let batch) = try keys.ask(.init(type, sample), at: place) else { throw .invalid }
        batch.items.forEach { if drawn.count < count, sampling == .repeating || isNew($0) { drawn.items.append($0) } }
        guard drawn.bytes <= limits.readBytes else { throw .readTooLong }
        if drawn.count == count, sampling == .removing { undeleted = drawn }
    }

    private mutating func isNew(_ item: Bytes) -> Bool {
        let before = names.count
        names.apply(.put(Member(name: Array(type.layout.split(item).name))))
        return names.count > before
    }
}

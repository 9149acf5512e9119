// SPDX-License-Identifier: Apache-2.0

/// The figures from which Redis works out how many entries a group has read, and how many it lags behind.
struct StreamProgress {
    let counts: StreamCounts
    /// The first id, or zero if the stream is empty.
    let firstID: StreamID
    private let lastID: StreamID
    private let length: Int

    init(of stream: CollectionValue) {
        counts = stream.records.record(at: .counts) ?? .vacant
        firstID = stream.count == 0 ? .zero : stream.items.withItem(at: 0, StreamID.init(bytes:))
        lastID = stream.lastID
        length = stream.count
    }

    /// The number of entries that the stream has ever been given.
    var added: Int { counts.removed &+ length }

    /// Returns the number of entries that a group has read once it is given the next one.
    /// - Parameter isCurrent: Whether the entries count that were trimmed before the group came to them.
    func entriesRead(with id: StreamID, after earlier: GroupPosition, isCurrent: Bool) -> Int? {
        let last = earlier.id ?? .zero
        let follows = isCurrent ? last >= firstID && !hasGap(from: last) : !hasGap(from: id)
        guard let count = earlier.entriesRead, follows else { return entriesAdded(through: id) }
        return count &+ 1
    }

    /// Returns nil if deleted entries hide it.
    func lag(of position: GroupPosition) -> Int? {
        let id = position.id ?? .zero
        guard added != 0, length > 0, id != lastID else { return 0 }
        guard id >= firstID || hasGap(from: .zero) else { return length }
        return ((hasGap(from: id) ? nil : position.entriesRead) ?? entriesAdded(through: id)).map { added &- $0 }
    }

    private func hasGap(from id: StreamID) -> Bool {
        length > 0 && counts.maxDeleted != .zero && max(id, firstID) <= counts.maxDeleted
    }

    private func entriesAdded(through id: StreamID) -> Int? {
        if added == 0 || id == lastID || length == 0 && id < lastID { return added }
        guard id < lastID, id <= firstID, !hasGap(from: .zero) else { return nil }
        return counts.removed &+ (id == firstID ? 1 : 0)
    }
}

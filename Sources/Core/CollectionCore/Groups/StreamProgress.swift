// SPDX-License-Identifier: Apache-2.0

/// The figures from which Redis 7.0 works out how many entries a group has read, and how many it lags behind.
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
    func entriesRead(with id: StreamID, after earlier: Int?) -> Int? {
        guard let earlier, !hasGap(from: id) else { return entriesAdded(through: id) }
        return earlier &+ 1
    }

    /// Returns nil if deleted entries hide it.
    func lag(of position: GroupPosition) -> Int? {
        guard added != 0 else { return 0 }
        let id = position.id ?? .zero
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

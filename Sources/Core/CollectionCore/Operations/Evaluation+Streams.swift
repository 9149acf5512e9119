// SPDX-License-Identifier: Apache-2.0

extension Evaluation {
    mutating func append(_ fields: [UInt8], as wanted: NewStreamID, trim: StreamTrim?) throws(CollectionRefusal)
        -> CollectionAnswer
    {
        guard let lowest = value.lastID.next else { throw .idsExhausted }
        let id =
            switch wanted {
            case .next(let now): max(lowest, StreamID(time: now, sequence: 0))
            case .within(let time): time == lowest.time ? lowest : StreamID(time: time, sequence: 0)
            case .exactly(let id): id
            }
        guard id >= lowest else { throw .idTooLow }
        let entry = Member(name: id.bytes, value: fields)
        try admit(bytes: entry.name.count + fields.count)
        edits += [.put(entry), .lastID(id)]
        if let trim, case let removed = shorten(by: trim, after: id), removed > 0 {
            growth -= value.items[0..<min(removed, value.count)].bytes
        }
        return .id(id)
    }

    mutating func setID(_ id: StreamID, added: Int?, maxDeleted: StreamID) throws(CollectionRefusal) -> CollectionAnswer
    {
        guard value.exists else { throw .noKey }
        var counts = StreamProgress(of: value).counts
        guard id >= counts.maxDeleted else { throw .idBelowDeleted }
        guard value.count == 0 || id >= value.items.withItem(at: value.count - 1, StreamID.init(bytes:)) else {
            throw .idBelowLastEntry
        }
        guard added ?? .max >= value.count else { throw .fewerAddedThanKept }
        if let added { counts.removed = added - value.count }
        if maxDeleted != .zero { counts.maxDeleted = maxDeleted }
        edits += [.record(RecordKey.counts.bytes, counts.record), .lastID(id)]
        return .done
    }

    /// Adds the entries that the edits remove to the stream's counts.
    mutating func countRemovals() {
        var counts: StreamCounts = value.records.record(at: .counts) ?? .vacant
        let before = counts.removed
        for edit in edits {
            switch edit {
            case .delete(let name):
                counts.removed &+= 1
                counts.maxDeleted = max(counts.maxDeleted, name.withUnsafeBytes(StreamID.init(bytes:)))
            case .splice(let ranks, _): counts.removed &+= ranks.count
            default: break
            }
        }
        if counts.removed != before { edits.append(.record(RecordKey.counts.bytes, counts.record)) }
    }

    /// Returns how many entries go.
    /// - Parameter added: The id of an entry that the earlier edits append.
    mutating func shorten(by trim: StreamTrim, after added: StreamID?) -> Int {
        let count = value.count + (added == nil ? 0 : 1)
        let tooOld = added.map { $0 < trim.minID } == true ? count : value.items.rank(of: trim.minID.bytes)
        let removed = min(max(tooOld, count - max(0, trim.maxLength)), max(0, trim.limit))
        remove(0..<removed)
        return removed
    }
}

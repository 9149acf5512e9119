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

// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What the leaders' wall clocks said at some stamps of cluster time. That time may be paused and clocks may be set, so
/// what a stamp means to people follows from the last mark before it.
package struct ClusterCalendar: ByteCodable, Sendable, Equatable {
    private struct Mark: Equatable {
        var stamp: UInt64
        /// Milliseconds since 1970.
        var date: UInt64

        func date(of stamp: UInt64) -> UInt64 {
            stamp < self.stamp ? date - min(date, self.stamp - stamp) : date + (stamp - self.stamp)
        }
    }

    /// The most marks that are kept. With more, the one that changed least is dropped.
    private static let limit = 64
    /// Dates and stamps stay below it, so that their sums do not overflow.
    private static let bound: UInt64 = 1 << 62

    /// The milliseconds, 90 days, after which a step back of the clocks is taken to have been a correction.
    private static let memory: UInt64 = 90 * 86_400_000

    private var marks: [Mark] = []

    package init() {}

    package var isEmpty: Bool { marks.isEmpty }

    /// The date at which cluster time stood at zero, going by the last mark.
    var origin: UInt64 { marks.last.map { $0.date &- $0.stamp } ?? 0 }

    /// In milliseconds since 1970; nil when there is no mark yet.
    package func date(of stamp: UInt64) -> UInt64? {
        guard stamp < Self.bound else { return nil }
        // What has the stamp of a mark came before it.
        return (marks.last { $0.stamp < stamp } ?? marks.first)?.date(of: stamp)
    }

    /// Returns the stamp that the last mark gives to a date, or that of the mark if the date is before it.
    func stamp(of date: UInt64) -> UInt64? {
        marks.last.map { $0.stamp + (min(max(date, $0.date), Self.bound) - $0.date) }
    }

    /// Returns by how many milliseconds the clocks have gone back before the stamp, and not forward again.
    func stepBack(at stamp: UInt64) -> UInt64 {
        guard stamp < Self.bound, let present = marks.last?.date(of: stamp) else { return 0 }
        let remembered = zip(marks, marks.dropFirst()).filter { _, next in next.stamp + Self.memory > stamp }
        return remembered.map { mark, _ in mark.date(of: stamp) }.reduce(present, max) - present
    }

    package mutating func note(date: UInt64, at stamp: UInt64) {
        guard date < Self.bound, stamp < Self.bound else { return }
        marks.append(Mark(stamp: stamp, date: date))
        guard marks.count > Self.limit else { return }
        func change(_ place: Int) -> UInt64 {
            let (before, after) = (marks[place - 1].date(of: marks[place].stamp), marks[place].date)
            return max(before, after) - min(before, after)
        }
        let least = (1..<marks.count - 1).min { change($0) < change($1) }
        if let least { marks.remove(at: least) }
    }

    /// As much of it as says what this stamp and later ones mean.
    func part(from stamp: UInt64) -> ClusterCalendar {
        guard let first = marks.lastIndex(where: { $0.stamp < stamp }), first > 0 else { return self }
        var part = ClusterCalendar()
        part.marks = Array(marks[first...])
        return part
    }
}

extension ClusterCalendar {
    package func encode(into writer: inout ByteWriter) {
        writer.varint(UInt64(marks.count))
        for mark in marks {
            writer.varint(mark.stamp)
            writer.varint(mark.date)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        for _ in 0..<(try reader.count(limit: Self.limit, "marks of the calendar")) {
            let mark = Mark(stamp: try reader.varint(), date: try reader.varint())
            guard mark.stamp < Self.bound, mark.date < Self.bound else { throw .invalidValue(what: "date") }
            marks.append(mark)
        }
    }
}

/// A leader's entry about time.
package struct ClockEntry: FieldList, Sendable, Equatable {
    package static let vacant = ClockEntry(date: 0, isAgreed: false)

    /// Milliseconds since 1970.
    package var date: UInt64
    /// The wall clocks of a majority show no later date, so the length of an outage may be counted from it.
    package var isAgreed: Bool
    /// The milliseconds before this entry in which the shard could serve nobody.
    package var pause: UInt64

    package init(date: UInt64, isAgreed: Bool, pause: UInt64 = 0) {
        (self.date, self.isAgreed, self.pause) = (date, isAgreed, pause)
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&date)
        try coder.field(&isAgreed)
        try coder.field(&pause)
    }
}

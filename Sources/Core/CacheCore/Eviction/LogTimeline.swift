// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Says roughly when a log entry was applied, so that the ages of keys compare between shards. For the time before its
/// first note, it takes the log to have grown evenly since the cluster began.
struct LogTimeline: Sendable {
    private struct Point {
        var index: UInt64
        var stamp: UInt64
    }

    /// The milliseconds between the latest points. Older ones lie further apart.
    private static var spacing: UInt64 { 20 }
    private static var maxPoints: Int { 512 }

    private var points = [Point(index: 0, stamp: 0)]
    private var latest = Point(index: 0, stamp: 0)

    /// The cluster time of the last note.
    var now: UInt64 { latest.stamp }

    mutating func note(index: UInt64, stamp: UInt64) {
        latest = Point(index: max(index, latest.index), stamp: max(stamp, latest.stamp))
        guard now - points[points.count - 1].stamp >= Self.spacing else { return }
        points.append(latest)
        guard points.count >= Self.maxPoints else { return }
        var kept = [points[0]]
        for (point, next) in zip(points.dropFirst(), points.dropFirst(2))
        where (next.stamp - kept[kept.count - 1].stamp) * 8 > now - next.stamp {
            kept.append(point)
        }
        points = kept + [latest]
    }

    /// Returns the milliseconds since the entry.
    func age(ofEntry index: UInt64) -> UInt64 {
        guard index <= latest.index else { return 0 }
        let place = partitionPoint(from: 1, to: points.count) { points[$0].index < index }
        let before = points[place - 1]
        let after = place < points.count ? points[place] : latest
        let share = Double(index - min(index, before.index)) / Double(max(1, after.index - before.index))
        return now - min(now, before.stamp + UInt64(share * Double(after.stamp - before.stamp)))
    }
}

// SPDX-License-Identifier: Apache-2.0
import Replica

/// When something happened to a message, as people and other programs count time. Nil while the queue's leader does not
/// know the date.
struct MessageDates {
    private let calendar: ClusterCalendar
    private let now: UInt64

    init(_ calendar: ClusterCalendar) {
        self.calendar = calendar
        now = UInt64(max(0, WallClock.milliseconds))
    }

    /// A stamp of cluster time in milliseconds since 1970.
    func date(_ stamp: UInt64?) -> UInt64? { stamp.flatMap { calendar.date(of: $0) } }

    /// Milliseconds since then; zero when this node's clock is behind the leader's.
    func age(_ stamp: UInt64) -> UInt64? { date(stamp).map { now - min(now, $0) } }
}

// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Reads and makes the word in which stores, lines and messages keep an expiry or the time that is left until it.
///
/// The word counts milliseconds of a monotonic clock, and zero stands for never. If a client has named the expiry as a
/// date, the upper 16 bits are a *mark* with the last digits of that date. The mark survives the sums by which an
/// expiry passes from one clock to another. Each of those may lose a few milliseconds, which the mark restores.
package enum Expiry {
    private static var timeBits: UInt64 { 48 }
    /// The longest time to live leaves the upper bits below this.
    private static var firstMark: UInt64 { 0x8002 }
    /// A mark tells apart so many dates, so clocks may differ by half as many milliseconds.
    private static var period: Int64 { 32_000 }
    /// A later expiry, in about 8,000 years, gets no mark. The rest is room for the clocks that are added to it.
    private static var latestMarked: UInt64 { 15 << 44 }

    /// Returns the word without its mark.
    @inline(__always) package static func time(of word: UInt64) -> UInt64 {
        word >> timeBits &- firstMark < UInt64(period) ? word & (1 << timeBits - 1) : word
    }

    @inline(__always) package static func hasCome(_ word: UInt64, at now: UInt64) -> Bool {
        word != 0 && time(of: word) <= now
    }

    /// Returns the word that counts from `now`, which is zero if the expiry has come.
    @inline(__always) package static func left(until word: UInt64, at now: UInt64) -> UInt64 {
        time(of: word) > now ? word &- now : 0
    }

    /// Returns nil if the date has come.
    /// - Parameter origin: The date at which the clock of `now` stood at zero.
    static func word(for date: Int64, now: UInt64, origin: UInt64) -> UInt64? {
        if isDate(UInt64(bitPattern: date)) { return now &+ UInt64(bitPattern: date) }
        let today = now &+ origin
        guard date > 0, UInt64(date) > today else { return nil }
        let time = now &+ (UInt64(date) - today)
        // The simulator's model has no origin.
        if PlantedExpiryBug.dateUnmarked.isPlanted, origin != 0 { return time }
        return time > latestMarked ? time : time | (firstMark + UInt64(date % period)) << timeBits
    }

    /// Returns the date at which the time that is left ends. It is exact if a client has named it.
    package static func date(after left: UInt64, from today: Int64) -> Int64 {
        let (rough, overflows) = today.addingReportingOverflow(Int64(clamping: time(of: left)))
        guard !overflows else { return .max }
        return digits(of: left).map { nearest(to: rough, endingIn: $0) } ?? rough
    }

    package static func isDate(_ word: UInt64) -> Bool { digits(of: word) != nil }

    /// One date is neither earlier nor later than itself, whichever clocks it has passed.
    static func isEarlier(_ word: UInt64, than other: UInt64) -> Bool {
        guard let own = digits(of: word), let others = digits(of: other) else {
            return time(of: word) < time(of: other)
        }
        return nearest(to: Int64(time(of: other)) - Int64(time(of: word)), endingIn: others - own) > 0
    }

    private static func digits(of word: UInt64) -> Int64? {
        let digits = Int64(word >> timeBits) - Int64(firstMark)
        return (0..<period).contains(digits) ? digits : nil
    }

    private static func nearest(to number: Int64, endingIn digits: Int64) -> Int64 {
        let ahead = ((digits &- number) % period + period) % period
        return number &+ (ahead > period / 2 ? ahead - period : ahead)
    }
}

private enum PlantedExpiryBug: String, Plantable {
    /// A date is stored as a mere time, so it comes back only roughly.
    case dateUnmarked
}

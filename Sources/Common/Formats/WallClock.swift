// SPDX-License-Identifier: Apache-2.0

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#endif

/// The machine's wall clock.
package enum WallClock {
    package static func now() -> (seconds: Int, microseconds: Int) {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return (Int(time.tv_sec), Int(time.tv_nsec) / 1_000)
    }

    /// Since 1970.
    package static var milliseconds: Int64 { microseconds / 1_000 }

    package static var microseconds: Int64 {
        let time = now()
        return Int64(time.seconds) * 1_000_000 + Int64(time.microseconds)
    }
}

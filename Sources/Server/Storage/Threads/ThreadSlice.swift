// SPDX-License-Identifier: Apache-2.0
import Glibc

/// How long the calling thread runs at a time when others want its processor.
package enum ThreadSlice {
    /// The shortest that Linux grants.
    private static let nanoseconds: UInt64 = 100_000

    #if arch(x86_64)
        private static let callNumber = 314
    #else
        private static let callNumber = 274
    #endif

    /// Swift's view of the C library lacks calls with a variable number of arguments.
    private static let call = dlsym(nil, "syscall").map {
        unsafeBitCast($0, to: (@convention(c) (Int, Int, UnsafeRawPointer, Int) -> Int).self)
    }

    /// `struct sched_attr` of sched_setattr(2), in its first version.
    private struct Attributes {
        var size: UInt32 = 48
        var policy = UInt32(SCHED_OTHER)
        var flags: UInt64 = 0
        var nice: Int32
        var priority: UInt32 = 0
        var runtime = ThreadSlice.nanoseconds
        var deadline: UInt64 = 0
        var period: UInt64 = 0
    }

    /// Asks for short slices: the thread gets no more time for it, but gets it soon after it wakes. Otherwise a busy
    /// neighbour keeps it waiting until the next tick of the scheduler, 4 ms on many systems, at every step of a
    /// request. Linux before 6.12 knows only one length and ignores the wish, so nothing may depend on it.
    package static func shorten() {
        // -1 is a nice value and a failure.
        errno = 0
        let nice = getpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0)
        guard errno == 0, sched_getscheduler(0) == SCHED_OTHER else { return }
        var attributes = Attributes(nice: nice)
        _ = call?(callNumber, 0, &attributes, 0)
    }
}

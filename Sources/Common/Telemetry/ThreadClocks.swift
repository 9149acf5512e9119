// SPDX-License-Identifier: Apache-2.0
import Glibc

/// The processor time of a node's event loops, which tells what kind it needs more of.
package struct ThreadClocks: Sendable {
    /// The processor time of the thread that has made it.
    package struct Clock: Sendable {
        private var id: Int32 = 0

        package init() { pthread_getcpuclockid(pthread_self(), &id) }

        var seconds: Double {
            var time = timespec()
            clock_gettime(id, &time)
            return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
        }
    }

    let metrics: [PulledMetric]

    package init(shards: [Clock] = [], http: [Clock] = [], hasIOThreads: Bool = false) {
        metrics = [
            PulledMetric("loop_processor_seconds_total", "The mean processor time of the loops that have shards.") {
                Self.mean(of: shards)
            },
            PulledMetric(
                "io_thread_processor_seconds_total",
                "The mean processor time of the I/O threads, or without them that of the thread for HTTP."
            ) { Self.mean(of: http) },
            PulledMetric("io_threads", "The number of I/O threads.") { hasIOThreads ? Double(http.count) : 0 },
        ]
    }

    private static func mean(of clocks: [Clock]) -> Double {
        clocks.reduce(0) { $0 + $1.seconds } / Double(max(1, clocks.count))
    }
}

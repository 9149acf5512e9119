// SPDX-License-Identifier: Apache-2.0
import Glibc

/// The node's resources and how much of them is left. Alerts compare other metrics with these.
package struct CapacityMetrics: Sendable {
    private let metrics: [PulledMetric]
    private let parts: [PulledMetric]

    package init(
        dataDirectory: String = ".",
        memoryLimit: Int? = nil,
        memory: MemoryAccount = MemoryAccount(),
        usesRedis: Bool = false,
        threads: ThreadClocks = ThreadClocks()
    ) {
        parts = memory.metrics + threads.metrics
        metrics = [
            PulledMetric("disk_free_bytes", "The room left on the data directory's file system.") {
                Self.disk(dataDirectory)?.free
            },
            PulledMetric("disk_size_bytes", "The size of the data directory's file system.") {
                Self.disk(dataDirectory)?.size
            },
            PulledMetric("memory_used_bytes", "The part of the process's memory that counts against its limit.") {
                ProcessStatistics.anonymousBytes().map(Double.init)
            },
            PulledMetric("memory_limit_bytes", "The memory that the process may use.") {
                memoryLimit.map(Double.init)
            },
            PulledMetric("cache_memory_configured", "Whether Redis is the backing store (1 or 0).") {
                usesRedis ? 1 : 0
            },
        ]
    }

    /// Returns the bytes of the file system that has the path.
    package static func disk(_ path: String) -> (free: Double, size: Double)? {
        var facts = statvfs()
        guard statvfs(path, &facts) == 0 else { return nil }
        return (Double(facts.f_bavail) * Double(facts.f_frsize), Double(facts.f_blocks) * Double(facts.f_frsize))
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineTelemetry
import Testing

@testable import SynclineEngine
@testable import SynclineSettings

@Suite("The memory guard")
struct MemoryGuardTests {
    private func pressure(_ percent: Int, after before: MemoryGuard.Pressure = .none) -> MemoryGuard.Pressure {
        MemoryGuard.pressure(used: percent << 30, of: 100 << 30, before: before)
    }

    @Test("lines give way first, then new work is refused, until a part of the memory is free again")
    func levels() {
        #expect(pressure(74) == .none)
        #expect(pressure(76) == .lines)
        #expect(pressure(84) == .lines)
        #expect(pressure(86) == .work)
        #expect(pressure(82, after: .work) == .work)
        #expect(pressure(79, after: .work) == .lines)
        #expect(pressure(50, after: .work) == .none)
    }

    @Test("a refusal names the largest part of all loops")
    func account() {
        var process = ProcessCalls()
        process.usedMemory = { 700 << 20 }
        let memory = MemoryGuard(limit: 820 << 20, process: process)
        #expect(memory.isTrimWorthwhile)
        var figures = MemoryFigures()
        figures[.queues] = 200 << 20
        figures[.store] = 140 << 20
        for loop in 0..<2 { memory.account.note(figures, ofLoop: loop) }
        _ = memory.look()
        #expect(memory.shortage == .memoryLimit(largest: .queues) && !memory.isTrimWorthwhile)
    }

    @Test("where the limit is low, work under way has a larger part of it")
    func lowLimit() {
        #expect(MemoryGuard.reserve(of: 1_000 << 20) == 150 << 20)
        #expect(MemoryGuard.reserve(of: 128 << 20) == 32 << 20)
        #expect(MemoryGuard.reserve(of: 32 << 20) == 8 << 20)
    }

    @Test("defaults follow the memory limit, and what was set stays")
    func defaults() throws {
        let small = try Settings.resolve(flags: [], environment: [:], memoryLimit: 512 << 20)
        #expect(small.cacheBytes == 64 << 20)
        #expect(small.cacheStoreBytes == 192 << 20)
        #expect(small.snapshotLogBytes == 4 << 20)
        let shown = small.resolved.first { $0.definition.key == "cache-bytes" }
        #expect(shown?.text == "64MiB" && shown?.origin == .derived(from: "the memory limit"))

        let flags = ["--cache-bytes", "300MiB", "--memory", "redis", "--cache-dirty-bytes", "256MiB"]
        let redis = ["SYNCLINE_REDIS_URL": "redis://127.0.0.1"]
        let set = try Settings.resolve(flags: flags, environment: redis, memoryLimit: 512 << 20)
        #expect(set.cacheBytes == 300 << 20)
        // Less than may wait for Redis would be a contradiction that nobody has written.
        #expect(set.cacheStoreBytes == 256 << 20)

        let large = try Settings.resolve(flags: [], environment: [:], memoryLimit: 8 << 30)
        let usual = Settings()
        #expect(large.cacheBytes == usual.cacheBytes && large.cacheStoreBytes == usual.cacheStoreBytes)
        #expect(large.snapshotLogBytes == usual.snapshotLogBytes && large.walSegmentBytes == usual.walSegmentBytes)
    }
}

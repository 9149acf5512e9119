// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineServices

struct Counter {
    let key: CacheKey
    /// The highest value that was seen, and the number of increments that were asked for.
    var floor: Int64 = 0
    var ceiling: Int64 = 0
}

/// A client's own copies of the values that it has read at one process.
final class SimTracker: CacheTracker {
    var copies: [(key: CacheKey, value: Int64)] = []
    private(set) var invalidations = 0

    func invalidate(_ key: CacheKey) {
        invalidations += 1
        copies.removeAll { $0.key == key }
    }

    func invalidateAll() {
        invalidations += 1
        copies = []
    }
}

/// No increment is lost or doubled, and no client is left with an old copy.
extension Application {
    private func isKept(_ counter: Counter) -> Bool { !world.redis.dropped.contains(counter.key) }

    private func perform(_ request: CacheRequest, in job: Job, check: @escaping (CacheResult) -> Void) {
        let answered = job.process.whileAlive { (result: CacheResult) in
            check(result)
            job.end(.cache(result))
        }
        job.caller.cache.perform(request, as: "CACHE", completion: answered)
    }

    private func see(_ value: Int64, of place: Int, atLeast floor: Int64) {
        let counter = counters[place]
        world.violations.expect(
            (value >= floor || !isKept(counter)) && value <= counter.ceiling,
            .cacheHistory,
            "\(counter.key) is \(value), and must be from \(floor) to \(counter.ceiling)"
        )
        counters[place].floor = max(counter.floor, value)
    }

    func increment(_ job: Job) {
        let place = Int(random.below(UInt64(counters.count)))
        counters[place].ceiling += 1
        perform(.write(counters[place].key, .add(1), CacheWriteOptions()), in: job) {
            [unowned self, floor = counters[place].floor] in
            if case .written(.count(let value), _) = $0 { see(value, of: place, atLeast: floor + 1) }
        }
    }

    /// Sends a run of SETs with an expiry, as the front end does. The last must stand, and keep its expiry.
    func pipeline(_ job: Job) {
        let key = CacheKey("run\(jobs)")
        var open = 3
        var isStored = true
        let read = { [unowned self] in
            perform(.read(key), in: job) { [unowned self] in
                guard isStored, case .read(let read) = $0 else { return }
                world.violations.expect(
                    read.value == [3] && read.remaining != nil,
                    .cacheHistory,
                    "a run of SETs has left \(read)"
                )
            }
        }
        for number: UInt8 in 1...3 {
            let answered = job.process.whileAlive { (result: CacheWriteResult) in
                if case .answered(.done, _) = result {} else { isStored = false }
                open -= 1
                if open == 0 { read() }
            }
            _ = job.caller.cache.set(key, to: [number], expiry: .after(3_600_000), completion: answered)
        }
    }

    func readAndTrack(_ job: Job) {
        let place = Int(random.below(UInt64(counters.count)))
        let counter = counters[place]
        let tracker = job.process.tracker
        if tracker.invalidations > 0 { world.probes.hit(.copyInvalidated) }
        job.caller.cache.track(counter.key, tracker)
        perform(.read(counter.key), in: job) { [unowned self, before = tracker.invalidations] in
            guard case .read(let read) = $0 else { return }
            let value = read.value.flatMap { Int64(String(decoding: $0, as: UTF8.self)) } ?? 0
            see(value, of: place, atLeast: counter.floor)
            if tracker.invalidations == before, read.state != .invalid { tracker.copies.append((counter.key, value)) }
        }
    }

    func listCounters(_ job: Job) {
        perform(.keys(KeyPattern(Array("a*".utf8))), in: job) {
            [unowned self, known = counters.filter { $0.floor > 0 }] in
            guard case .keys(let keys) = $0 else { return }
            for counter in known where isKept(counter) {
                world.violations.expect(keys.contains(counter.key), .cacheHistory, "KEYS leaves out \(counter.key)")
            }
        }
    }

    var staleCopy: String? {
        for node in world.nodes {
            for copy in node.process?.tracker.copies ?? []
            where counters.contains(where: { $0.key == copy.key && $0.floor > copy.value && isKept($0) }) {
                return "a client of node \(node.index) keeps an old copy of \(copy.key)"
            }
        }
        return nil
    }
}

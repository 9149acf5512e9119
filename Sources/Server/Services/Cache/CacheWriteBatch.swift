// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePorts

/// Writes of several keys, all in flight together, which keeps their order where keys are the same.
final class CacheWriteBatch {
    private let writes: [KeyWrite]
    private let service: CacheService
    private let completion: (CacheResult) -> Void
    private var results: [CacheWriteResult?]
    private var open: Int

    init(_ writes: [KeyWrite], _ service: CacheService, _ completion: @escaping (CacheResult) -> Void) {
        self.writes = writes
        self.service = service
        self.completion = completion
        results = Array(repeating: nil, count: writes.count)
        open = writes.count
    }

    func begin(from first: Int = 0) {
        let options = CacheWriteOptions(timeout: service.timeout)
        var slice = Slice()
        for index in first..<writes.count {
            guard !slice.isFull else { return service.turns.take { self.begin(from: index) } }
            slice.count(bytes: writes[index].operation.storedBytes)
            service.port.write(writes[index].key, writes[index].operation, options) { self.answered(index, $0) }
        }
    }

    private func answered(_ index: Int, _ result: CacheWriteResult) {
        results[index] = result
        open -= 1
        if open == 0 { service.finish(writes.count, end) }
    }

    private func end() {
        var tally = Tally()
        for case (let write, let result?) in zip(writes, results) { tally.add(write.key, result) }
        guard let failure = tally.failure(of: writes.count) else { return completion(.writes(tally.written)) }
        completion(.failed(failure))
    }
}

/// The tally records what became of each of several writes.
private struct Tally {
    /// A failure that is told for all keys that met it.
    struct Failed {
        var reason: Problem
        var keys: [CacheKey]
    }

    var written: [CacheWritten] = []
    /// The number of keys that existed and were removed.
    private var removed: Int64 = 0
    private var undone: [Failed] = []
    private var unknown: [Failed] = []

    mutating func add(_ key: CacheKey, _ result: CacheWriteResult) {
        switch result {
        case .answered(.refused(let reason), _): Self.add(key, Problem(reason), &undone)
        case .failed(.unknown(let reason)), .failed(.partly(let reason)):
            Self.add(key, Problem(.unknown, reason), &unknown)
        case .failed(let failure): Self.add(key, Problem(failure), &undone)
        case .answered(let answer, let version):
            written.append(CacheWritten(answer, version))
            if case .count(let count) = answer { removed += count }
        }
    }

    private static func add(_ key: CacheKey, _ reason: Problem, _ list: inout [Failed]) {
        if let place = list.firstIndex(where: { $0.reason == reason }) {
            list[place].keys.append(key)
        } else {
            list.append(Failed(reason: reason, keys: [key]))
        }
    }

    /// Returns nil when each was answered. That something may have been done outranks that something was, and that
    /// outranks why something was not: what a code says has to hold for all keys.
    func failure(of count: Int) -> Problem? {
        let failed = unknown + undone
        guard let first = failed.first else { return nil }
        guard count > 1 else {
            return unknown.isEmpty ? first.reason : Problem(CacheFailure.unknown(reason: first.reason.detail))
        }
        let done = "\(written.count) of \(count) keys were carried out" + (removed > 0 ? " (\(removed) removed)" : "")
        if written.isEmpty, unknown.isEmpty, failed.count == 1 {
            return Problem(first.reason.kind, "\(first.reason.detail); \(done)")
        }
        let open = unknown.map { "unknown, read them to see: \(KeyList.text($0.keys)) (\($0.reason.detail))" }
        let not = undone.map { "not done: \(KeyList.text($0.keys)) (\($0.reason.line))" }
        let kind = !unknown.isEmpty ? .unknown : written.isEmpty ? first.reason.kind : .partlyDone
        return Problem(kind, ([done] + open + not).joined(separator: "; "))
    }
}

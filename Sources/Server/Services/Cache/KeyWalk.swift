// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives

/// A full walk over all keys for `KEYS`, a page in each turn. Those that come twice are named once.
final class KeyWalk {
    private let service: CacheService
    private let database: CacheDatabase
    private let filter: KeyFilter
    private let completion: (CacheResult) -> Void
    private var keys: [CacheKey] = []
    /// Many small sets, because a large one would take long to grow.
    private var seen = [Set<CacheKey>](repeating: [], count: 64)
    private var bytes = 0
    private var slice = Slice()
    private var reservation = Reservation()

    init(
        _ service: CacheService,
        _ database: CacheDatabase,
        _ filter: KeyFilter,
        _ completion: @escaping (CacheResult) -> Void
    ) {
        (self.service, self.database, self.filter, self.completion) = (service, database, filter, completion)
    }

    deinit {
        guard keys.count > LoopTurns.items else { return }
        service.turns.discard(seen, slice: max(1, seen.count * LoopTurns.items / keys.count), keeping: reservation)
        service.turns.discard(keys, keeping: reservation)
    }

    func next(_ cursor: UInt64) {
        service.port.scan(cursor: cursor, count: LoopTurns.items, in: database, only: nil) { [self] result in
            switch result {
            case .failure(let failure): completion(.failed(Problem(failure)))
            case .success(let page):
                slice.count()
                for key in page.keys { slice.count(bytes: key.bytes.count) }
                filter.apply(to: page.keys[...], service) { self.add($0, next: page.next) }
            }
        }
    }

    private func add(_ found: [CacheKey], next cursor: UInt64) {
        for key in found where seen[Int((key.hash >> 8) % 64)].insert(key).inserted {
            bytes += key.bytes.count
            keys.append(key)
        }
        guard keys.count <= CacheService.listedKeys, bytes <= CacheService.listedBytes else {
            let text =
                "KEYS answers at most \(CacheService.listedKeys) keys of \(CacheService.listedBytes) bytes; use SCAN"
            return completion(.failed(Problem(.tooLarge, text)))
        }
        do {
            try reservation.grow(to: bytes + keys.count * Self.bytesPerKey, from: service.budget)
        } catch {
            return completion(.failed(Problem(error)))
        }
        guard cursor != 0 else { return service.finish(keys.count) { self.completion(.keys(self.keys)) } }
        guard slice.isFull else { return next(cursor) }
        slice = Slice()
        service.turns.take { self.next(cursor) }
    }

    /// The cost of a key beyond its bytes, in the list and in the set.
    private static let bytesPerKey = 96
}

extension KeyPattern {
    /// The bytes behind its first `*` or `[`. A match takes at most so many steps more for each byte of the text.
    var searchedBytes: Int {
        bytes.firstIndex { $0 == UInt8(ascii: "*") || $0 == UInt8(ascii: "[") }.map { bytes.count - $0 - 1 } ?? 0
    }
}

/// The keys that a pattern matches and a caller may see.
struct KeyFilter {
    /// The comparisons of one slice. A match may take the product of both lengths.
    static let steps = 4 << 20

    private let pattern: KeyPattern?
    private let isShown: (CacheKey) -> Bool

    init(_ pattern: KeyPattern?, _ isShown: @escaping (CacheKey) -> Bool) {
        (self.pattern, self.isShown) = (pattern, isShown)
    }

    func apply(
        to keys: ArraySlice<CacheKey>,
        _ service: CacheService,
        found: [CacheKey] = [],
        completion: @escaping ([CacheKey]) -> Void
    ) {
        var (keys, found, steps) = (keys, found, 0)
        while steps < Self.steps, let key = keys.popFirst() {
            steps += key.bytes.count * (pattern?.bytes.count ?? 1)
            if pattern?.matches(key.name) != false, isShown(key) { found.append(key) }
        }
        guard !keys.isEmpty else { return completion(found) }
        service.turns.take { apply(to: keys, service, found: found, completion: completion) }
    }
}

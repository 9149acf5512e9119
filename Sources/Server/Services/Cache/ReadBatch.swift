// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePorts

/// Reads of several keys, a window of them in flight.
final class ReadBatch {
    private let service: CacheService
    private let keys: [CacheKey]
    private let keepsValues: Bool
    private let completion: (CacheResult) -> Void
    private let ifChanged: (() -> Void)?
    private var reads: [CacheRead]
    private var isSecondPass = false
    private var begun = 0
    private var finished = 0
    private var bytes = 0
    private var slice = Slice()
    private var reservation = Reservation()
    private var isBeginning = false
    private var hasEnded = false

    /// - Parameter keepsValues: If not, each value that exists is answered as an empty one.
    /// - Parameter ifChanged: With it all keys are read twice, and it is called in place of `completion` if one has
    ///   changed. Otherwise the values existed together, between the two passes.
    init(
        _ service: CacheService,
        _ keys: [CacheKey],
        keepsValues: Bool = true,
        ifChanged: (() -> Void)? = nil,
        _ completion: @escaping (CacheResult) -> Void
    ) {
        (self.service, self.keys, self.keepsValues, self.completion) = (service, keys, keepsValues, completion)
        self.ifChanged = ifChanged
        reads = Array(
            repeating: CacheRead(value: nil, version: .zero, remaining: nil, state: .invalid),
            count: keys.count
        )
    }

    /// Returns at once when called from within, because a read that is answered at once must not nest the next one.
    func begin() {
        guard !isBeginning else { return }
        isBeginning = true
        while !hasEnded, begun < keys.count, begun - finished < CacheService.readWindow {
            guard !slice.isFull else {
                return service.turns.take { [self] in
                    (slice, isBeginning) = (Slice(), false)
                    begin()
                }
            }
            let index = begun
            begun += 1
            service.port.read(keys[index], CacheReadOptions(timeout: service.timeout)) { self.answered(index, $0) }
        }
        isBeginning = false
    }

    private func answered(_ index: Int, _ result: CacheReadResult) {
        guard !hasEnded else { return }
        switch result {
        case .failed(let failure): return end(.failed(Problem(failure)))
        case .found(let read) where isSecondPass:
            slice.count(bytes: read.data.bytes)
            guard read.data.isSame(as: reads[index].data) else { return end(nil) }
        case .found(var read):
            slice.count(bytes: read.data.bytes)
            read.collection = read.collection?.stub
            if !keepsValues, read.value != nil { read.value = [] }
            bytes += read.value?.count ?? 0
            guard bytes <= CacheService.readBytes else { return end(.failed(.tooManyReadBytes)) }
            do { try reservation.grow(to: bytes, from: service.budget) } catch { return end(.failed(Problem(error))) }
            reads[index] = read
        }
        finished += 1
        if finished == keys.count {
            guard ifChanged != nil, !isSecondPass else {
                return service.finish(keys.count) { self.end(.reads(self.reads)) }
            }
            (begun, finished, isSecondPass) = (0, 0, true)
        }
        begin()
    }

    private func end(_ result: CacheResult?) {
        (hasEnded, reads, reservation) = (true, [], Reservation())
        if let result { completion(result) } else { ifChanged?() }
    }
}

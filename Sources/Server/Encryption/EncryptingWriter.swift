// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineSecrets
import SynclineTelemetry

/// Carries out the writes of each encrypted key in the order of their arrival, which pipelines rely on.
///
/// Blind writes pass through. The others take place in rounds: read, decrypt, evaluate, encrypt, and write on the
/// condition that the version still holds. A round is repeated only when the home has said that it did not hold.
final class EncryptingWriter {
    static let maxWaiting = 65_536
    static let maxWaitingBytes = 64 << 20
    /// A write is answered with BUSY when it has lost this many races, or earlier when its time is up.
    static let maxRounds = 256
    /// A write that has lost so many races holds its key, because it may never win one against transactions.
    static let roundsBeforeHold: Int = 2
    private static let roundsPerRest = 8
    private static let longestRest = TimeAmount.milliseconds(100)

    private struct Write {
        let change: EncryptedChange
        let options: CacheWriteOptions
        let arrived: NIODeadline
        let completion: (CacheWriteResult) -> Void
        var lostRounds = 0
    }

    private final class KeyQueue {
        let key: CacheKey
        var waiting = CircularBuffer<Write>(initialCapacity: 2)
        var blindInFlight = 0
        var isInRound = false
        var hold: TransactionHold?
        /// Answers that come at once must not nest.
        var isAdvancing = false

        init(_ key: CacheKey) { self.key = key }
    }

    private let port: any CachePort
    private let values: CountedCipher
    private let timeout: Interval
    private let loop: any EventLoop
    private var queues: [CacheKey: KeyQueue] = [:]
    private var waitingCount = 0
    private var waitingBytes = 0

    init(_ port: any CachePort, _ values: CountedCipher, timeout: Interval, loop: any EventLoop) {
        self.port = port
        self.values = values
        self.timeout = timeout
        self.loop = loop
    }

    func submit(
        _ key: CacheKey,
        _ change: EncryptedChange,
        _ options: CacheWriteOptions,
        _ completion: @escaping (CacheWriteResult) -> Void
    ) {
        guard waitingCount < Self.maxWaiting, waitingBytes + change.weight <= Self.maxWaitingBytes else {
            return completion(.failed(.busy(reason: "too many writes of sealed values are waiting")))
        }
        waitingCount += 1
        waitingBytes += change.weight
        let queue = queues[key] ?? KeyQueue(key)
        queues[key] = queue
        queue.waiting.append(Write(change: change, options: options, arrived: loop.now, completion: completion))
        advance(queue)
    }

    private func advance(_ queue: KeyQueue) {
        guard !queue.isAdvancing else { return }
        queue.isAdvancing = true
        defer { queue.isAdvancing = false }
        while !queue.isInRound, let write = queue.waiting.first {
            if write.lostRounds >= Self.maxRounds || timeLeft(write) == .zero {
                pop(queue).completion(.failed(.busy(reason: "other writes of the sealed value kept coming first")))
            } else if case .blind(let operation) = write.change {
                queue.blindInFlight += 1
                send(operation, queue, pop(queue)) { [completion = write.completion] result in
                    completion(result)
                    queue.blindInFlight -= 1
                    self.advance(queue)
                }
            } else {
                // The node's line shows the old value until the earlier writes are answered.
                guard queue.blindInFlight == 0 else { return }
                queue.isInRound = true
                beginRound(queue, write)
            }
        }
        if !queue.isInRound, queue.blindInFlight == 0 { queues[queue.key] = nil }
    }

    private func pop(_ queue: KeyQueue) -> Write {
        let write = queue.waiting.removeFirst()
        waitingCount -= 1
        waitingBytes -= write.change.weight
        return write
    }

    private func send(
        _ operation: CacheOperation,
        _ queue: KeyQueue,
        _ write: Write,
        events: [ChangeCauses] = [],
        _ completion: @escaping (CacheWriteResult) -> Void
    ) {
        var options = write.options
        if port.takesEvents { options.events = events }
        options.timeout = stepTime(write)
        do {
            let sealed = try values.seal(operation, queue.key)
            guard let hold = queue.hold.take() else {
                return port.write(queue.key, sealed, options, completion: completion)
            }
            var step = TransactionStep(queue.key, [sealed])
            if !options.events.isEmpty, operation != .get { step.events = options.events }
            port.commit(CacheTransaction([step]), through: hold, options) {
                if case .conflict = $0 { return completion(.answered(.notDone, version: .zero)) }
                completion(CacheWriteResult(ofOnlyStep: $0))
            }
        } catch {
            completion(.failed(error))
        }
    }

    // MARK: Rounds

    private func beginRound(_ queue: KeyQueue, _ first: Write) {
        // A commit can carry neither a lock's token nor a durability.
        guard first.lostRounds >= Self.roundsBeforeHold, first.options.lock == nil, first.options.durability == nil,
            port.isLogged(queue.key)
        else {
            return port.read(queue.key, CacheReadOptions(timeout: stepTime(first))) { self.evaluate(queue, first, $0) }
        }
        port.hold([queue.key], timeout: stepTime(first)) { [self] result in
            switch result {
            case .found(let lines, let hold):
                queue.hold = hold
                evaluate(queue, first, .found(CacheRead(lines[0], .invalid)))
            case .refused: endRound(queue, [.failed(.busy(reason: "the sealed value could not be held"))])
            case .failed(let failure): endRound(queue, [.failed(failure)])
            }
        }
    }

    private func evaluate(_ queue: KeyQueue, _ first: Write, _ result: CacheReadResult) {
        switch result {
        case .failed(let failure): endRound(queue, [.failed(failure)])
        case .found(let read):
            do {
                let isOld = read.value.map { !values.cipher.isCurrent($0, name: queue.key.name) } ?? false
                let opened = try values.open(read.value, queue.key)
                var round = EncryptionRound(read, opened: opened, needsReseal: isOld, today: port.today)
                for write in queue.waiting {
                    guard write.options == first.options, round.take(write.change) else { break }
                }
                commit(round, queue, first, read.version)
            } catch {
                endRound(queue, [.failed(error)])
            }
        }
    }

    private func commit(_ round: EncryptionRound, _ queue: KeyQueue, _ first: Write, _ version: CacheVersion) {
        guard let (operation, success) = round.commit(isGuarded: first.options.lock != nil) else {
            return endRound(queue, round.results(version))
        }
        let sent = loop.now
        send(operation, queue, first, events: round.events) { [self] result in
            switch result {
            case .answered(success, let version):
                endRound(queue, round.results(version), rest: queue.isAdvancing ? .zero : rest(after: loop.now - sent))
            case .answered(.refused, _), .failed: endRound(queue, Array(repeating: result, count: round.count))
            case .answered:
                values.metrics.conflicts.increment()
                queue.waiting[queue.waiting.startIndex].lostRounds += 1
                endRound(queue, [])
            }
        }
    }

    /// The results belong to the first writes of the queue.
    private func endRound(_ queue: KeyQueue, _ results: [CacheWriteResult], rest: TimeAmount = .zero) {
        if let hold = queue.hold.take() { port.release(hold) }
        for result in results { pop(queue).completion(result) }
        guard rest == .zero else {
            loop.assumeIsolated().scheduleTask(in: rest) { self.endRound(queue, []) }
            return
        }
        queue.isInRound = false
        advance(queue)
    }

    // MARK: Time

    /// The winner of a round knows the new value first, so it would win every further round. It cannot see its rivals,
    /// and therefore sometimes rests for as long as they need to read and write.
    private func rest(after write: TimeAmount) -> TimeAmount {
        Int.random(in: 0..<Self.roundsPerRest) == 0 ? min(write * 2, Self.longestRest) : .zero
    }

    private func timeLeft(_ write: Write) -> Interval {
        let whole = write.options.timeout ?? timeout
        return whole - min(whole, Interval(nanoseconds: UInt64(clamping: (loop.now - write.arrived).nanoseconds)))
    }

    /// A write that left with only a moment to live would end as unknown on a healthy cluster.
    private func stepTime(_ write: Write) -> Interval { max(timeLeft(write), (write.options.timeout ?? timeout) / 4) }
}

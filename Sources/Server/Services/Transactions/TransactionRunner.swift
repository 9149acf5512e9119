// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineEncryption
import SynclinePorts
import SynclinePrimitives

/// Performs transactions on one overlay, fetches what they need, and commits what they have changed.
///
/// Its `Round` decides how far a transaction may go and what it may wait for.
final class TransactionRunner {
    /// The reason why a transaction's requests have stopped.
    enum Stop {
        case done
        /// The owner has not let them go on.
        case interrupted
        case needs([CacheKey])
        case asks(CacheRequest)
        indirect case consults(Consultation)
    }

    var overlay: TransactionOverlay
    /// Whether it has values that nothing has kept from changing since, so that only a commit can confirm them.
    private(set) var hasPeeked = false
    private(set) var peekedBytes = 0
    private let port: any CachePort
    private var hold: TransactionHold?
    /// The lock on the prefix that it lists, and whether that keeps writers out yet.
    private var prefix: TransactionHold?
    private(set) var isPrefixOpen = false
    private var nextStep: (() -> Void)?
    private var isResuming = false

    init(port: any CachePort, encryption: EncryptingCachePort?) {
        self.port = port
        overlay = TransactionOverlay(encryption: encryption, clock: port, wantsEvents: port.takesEvents)
    }

    var isHolding: Bool { hold != nil }

    var hasClosedPrefix: Bool { prefix != nil && !isPrefixOpen }

    /// - Parameter knowsKeys: Whether the overlay is prepared for all keys that the requests name.
    @inline(__always) func perform(_ body: TransactionBody, knowsKeys: Bool = true, while mayGoOn: () -> Bool) -> Stop {
        while !body.isDone {
            guard mayGoOn() else { return .interrupted }
            if let stop = body.step(on: &overlay, knowsKeys: knowsKeys) { return stop }
        }
        return .done
    }

    /// Takes the owner's next step when its present one has returned, because answers that come at once must not nest.
    @inline(__always) func resume<Value>(with value: Value, _ step: @escaping (Value) -> Void) {
        guard !exchange(&isResuming, with: true) else { return nextStep = { step(value) } }
        step(value)
        while let later = nextStep.take() { later() }
        isResuming = false
    }

    // MARK: Fetching

    /// Reads the keys through the node's lines, all at one moment.
    func read(_ keys: [CacheKey], timeout: Interval, then next: @escaping (ConsistentReadResult) -> Void) {
        port.consistentRead(keys, timeout: timeout) { self.learn(keys, from: $0, then: next) }
    }

    /// Reads the keys, and keeps other transactions from them until the commit or `release`.
    func hold(_ keys: [CacheKey], timeout: Interval, then next: @escaping (ConsistentReadResult) -> Void) {
        port.hold(keys, timeout: timeout) { self.learn(keys, from: $0, then: next) }
    }

    private func learn(
        _ keys: [CacheKey],
        from result: ConsistentReadResult,
        then next: @escaping (ConsistentReadResult) -> Void
    ) {
        if case .found(let values, let hold) = result {
            self.hold = hold
            overlay.learn(keys, values)
        }
        resume(with: result, next)
    }

    /// Reads the keys without lines and without waiting for their holders. `next` gets those that it could not read.
    func peek(_ keys: [CacheKey], maxBytes: Int, timeout: Interval, then next: @escaping ([CacheKey]) -> Void) {
        port.peek(keys, maxBytes: maxBytes, timeout: timeout) { [self] found in
            var missing: [CacheKey] = []
            for place in keys.indices {
                guard let value = found[place] else {
                    missing.append(keys[place])
                    continue
                }
                overlay.learn(keys[place], value)
                hasPeeked = true
                peekedBytes += value.bytes
            }
            resume(with: missing, next)
        }
    }

    /// Asks the home of a large collection. `next` is told whether that has answered for the version that was read.
    func consult(_ question: Consultation, timeout: Interval, then next: @escaping (Bool) -> Void) {
        port.consult(question, timeout: timeout) { [self] found in
            if let found { overlay.consultations.findings.append(found) }
            resume(with: found != nil, next)
        }
    }

    // MARK: Listing

    /// Waits until no other transaction lists keys of the prefix.
    func lock(_ wanted: KeyPrefix, timeout: Interval, then next: @escaping (ConsistentReadResult) -> Void) {
        port.lock(wanted, timeout: timeout) { [self] result in
            if case .found(_, let hold?) = result { (prefix, isPrefixOpen) = (hold, true) }
            resume(with: result, next)
        }
    }

    /// Keeps writers from the locked prefix until the last commit or `release`.
    func closePrefix(timeout: Interval, then next: @escaping (ConsistentReadResult) -> Void) {
        guard let open = prefix.take() else { invariantFailure("a prefix is closed that was not locked") }
        isPrefixOpen = false
        port.close(open, timeout: timeout) { [self] result in
            if case .found(_, let hold) = result { prefix = hold }
            resume(with: result, next)
        }
    }

    // MARK: Committing

    /// The commit ends the hold on the keys, whatever its result.
    /// - Parameter isLast: Whether it also confirms the listings.
    func commit(
        _ transaction: CacheTransaction,
        isLast: Bool,
        timeout: Interval,
        then next: @escaping (CacheTransactionResult) -> Void
    ) {
        var transaction = transaction
        transaction.beginsByRemoving = overlay.beginsByRemoving
        if isLast, hasClosedPrefix { transaction.prefix = prefix }
        transaction.freedBytes = overlay.freedBytes()
        port.commit(transaction, through: hold.take(), CacheWriteOptions(timeout: timeout)) { result in
            self.resume(with: result, next)
        }
    }

    func renew(for time: Interval) {
        if let hold { port.renew(hold, for: time) }
        if let prefix { port.renew(prefix, for: time) }
    }

    func releaseKeys() { if let held = hold.take() { port.release(held) } }

    func release() {
        releaseKeys()
        if let held = prefix.take() { port.release(held) }
    }
}

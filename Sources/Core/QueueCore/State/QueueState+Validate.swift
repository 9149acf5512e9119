// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension QueueState {
    /// Why a command can never be carried out, whatever the state; nil when it may be. Ask before proposing, so that
    /// nonsense does not reach the log; `apply` asks again, because the log is not to be trusted with that either.
    package func validate(_ command: QueueCommand) -> QueueError? { validate(command, by: rules) }

    /// The same for an entry that will be applied by these rules.
    package func validate(_ command: QueueCommand, by rules: RuleSet) -> QueueError? {
        switch command {
        case .declare(let name, let settings), .update(let name, let settings): check(name) ?? check(settings)
        case .delete(let name), .purge(let name), .pause(let name, _), .resume(let name, _), .cancelRedrive(let name),
            .cancelMessage(let name, _):
            check(name)
        case .publish(let publish): check(publish, by: rules)
        case .receive(let receive): check(receive)
        case .settle(let settle):
            check(settle.queue) ?? check(settle.receipts, isEmptyAllowed: false)
                ?? check(settle.settlement)
        case .openConsumer(let open): check(open)
        case .closeConsumer(let id): check(consumer: id)
        case .resumeConsumer(let id, let receipts): check(consumer: id) ?? check(receipts, isEmptyAllowed: true)
        case .redrive(let redrive): check(redrive)
        case .create(let name, let settings, let labels): check(name) ?? check(settings) ?? labels.refusal
        case .amend(let name, let amendment): check(name) ?? check(amendment)
        case .provide(let name): check(name)
        case .transfer(let transfer): check(transfer)
        case .restoreLetters(let restore): check(restore, by: rules)
        case .cancelWait, .tick, .endTransfer, .aimTransfer, .expireConsumer: nil
        }
    }

    func check(_ name: Name) -> QueueError? {
        guard (1...QueueLimits.nameBytes).contains(name.byteCount) else {
            return .invalid("a queue's name has 1 to \(QueueLimits.nameBytes) bytes")
        }
        return LaneMap.parse(name) == nil ? .invalid("only a lane number may follow # in a queue's name") : nil
    }

    func check(lease milliseconds: UInt64) -> QueueError? {
        let range = QueueLimits.leaseMilliseconds
        return range.contains(milliseconds)
            ? nil : .invalid("a lease is \(range.lowerBound) to \(range.upperBound) milliseconds")
    }

    func check(ttl milliseconds: UInt64) -> QueueError? {
        milliseconds <= QueueLimits.delayMilliseconds
            ? nil : .invalid("a lifetime is at most \(QueueLimits.delayMilliseconds) milliseconds")
    }

    private func check(delay milliseconds: Int64) -> QueueError? {
        guard milliseconds >= 0 else { return .invalid("a delay must not be negative") }
        return UInt64(milliseconds) <= QueueLimits.delayMilliseconds
            ? nil : .invalid("a delay may be at most \(QueueLimits.delayMilliseconds) milliseconds")
    }

    private func check(_ publish: Publish, by rules: RuleSet) -> QueueError? {
        if let refusal = check(publish.queue) { return refusal }
        guard (1...MessageID.perEntry).contains(publish.messages.count) else {
            return .invalid("a publish must have 1 to \(MessageID.perEntry) messages")
        }
        var bytes = 0
        for body in publish.messages.bodies {
            if let refusal = check(bodyBytes: body.count, by: rules) { return refusal }
            bytes += body.count
        }
        for message in publish.messages.detailed {
            if let refusal = check(message, by: rules) { return refusal }
            bytes += message.storedBytes
        }
        guard bytes <= limits.publishBytes else { return .tooLarge(limit: UInt64(limits.publishBytes)) }
        if let key = publish.producer {
            guard (1...QueueLimits.dedupBytes).contains(key.producer.byteCount) else {
                return .invalid("a producer's id must have 1 to \(QueueLimits.dedupBytes) bytes")
            }
            guard key.sequence > 0 else { return .invalid("sequence numbers start at 1") }
        }
        if let lock = publish.guardedBy {
            guard (1...QueueLimits.nameBytes).contains(lock.name.byteCount),
                (1...QueueLimits.nameBytes).contains(lock.namespace.byteCount)
            else { return .invalid("a lock's name must have 1 to \(QueueLimits.nameBytes) bytes") }
        }
        return nil
    }

    @inline(__always)
    private func check(bodyBytes: Int, by rules: RuleSet) -> QueueError? {
        guard bodyBytes > 0 || rules.allowsEmptyBodies else { return .emptyBody }
        return bodyBytes <= limits.bodyBytes ? nil : .tooLarge(limit: UInt64(limits.bodyBytes))
    }

    private func check(_ message: PublishMessage, by rules: RuleSet) -> QueueError? {
        if let refusal = check(bodyBytes: message.body.count, by: rules) { return refusal }
        guard message.headers.count <= QueueLimits.headers else {
            return .invalid("a message may have at most \(QueueLimits.headers) headers")
        }
        let headers = message.headers.reduce(0) { $0 + $1.name.utf8.count + $1.value.count }
        guard headers <= QueueLimits.headerBytes, message.headers.allSatisfy({ !$0.name.isEmpty }) else {
            return .invalid("headers must have names and may have at most \(QueueLimits.headerBytes) bytes together")
        }
        guard message.key.byteCount <= QueueLimits.keyBytes else {
            return .invalid("an ordering key may have at most \(QueueLimits.keyBytes) bytes")
        }
        guard message.tenant.byteCount <= QueueLimits.tenantBytes else {
            return .invalid("a tenant may have at most \(QueueLimits.tenantBytes) bytes")
        }
        guard message.dedup.byteCount <= QueueLimits.dedupBytes else {
            return .invalid("a dedup id may have at most \(QueueLimits.dedupBytes) bytes")
        }
        guard Int(message.priority) < QueueLimits.priorities else {
            return .invalid("a priority must be 0 to \(QueueLimits.priorities - 1)")
        }
        if case .after(let milliseconds) = message.schedule, let refusal = check(delay: milliseconds) { return refusal }
        return check(ttl: message.ttlMilliseconds)
    }

    private func check(_ receive: Receive) -> QueueError? {
        if let refusal = check(receive.queue) { return refusal }
        if receive.consumer.byteCount > 0, let refusal = check(consumer: receive.consumer) { return refusal }
        guard (1...QueueLimits.receiveCount).contains(receive.count) || receive.terms?.onlyRepeats == true else {
            return .invalid("a receive must ask for 1 to \(QueueLimits.receiveCount) messages")
        }
        guard receive.terms?.attempt.byteCount ?? 0 <= QueueLimits.attemptBytes else {
            return .invalid("the id of a receive may have at most \(QueueLimits.attemptBytes) bytes")
        }
        guard receive.waitMilliseconds <= QueueLimits.waitMilliseconds else {
            return .invalid("a wait may be at most \(QueueLimits.waitMilliseconds) milliseconds")
        }
        return receive.leaseMilliseconds == 0 ? nil : check(lease: receive.leaseMilliseconds)
    }

    private func check(_ receipts: [Receipt], isEmptyAllowed: Bool) -> QueueError? {
        guard receipts.count <= QueueLimits.receipts, isEmptyAllowed || !receipts.isEmpty else {
            return .invalid("a command must name 1 to \(QueueLimits.receipts) receipts")
        }
        return nil
    }

    private func check(_ settlement: Settlement) -> QueueError? {
        switch settlement {
        case .ack, .remove, .hold(0): return nil
        case .extend(let milliseconds), .hold(let milliseconds): return check(lease: milliseconds)
        case .giveBack(let delay): return check(delay: delay)
        case .nack(let delay, let reason): return check(delay: delay) ?? check(reason: reason)
        case .reject(let reason): return check(reason: reason)
        }
    }

    func check(reason: String) -> QueueError? {
        reason.utf8.count <= QueueLimits.reasonBytes
            ? nil : .invalid("a reason may have at most \(QueueLimits.reasonBytes) bytes")
    }

    private func check(consumer id: Name) -> QueueError? {
        (1...QueueLimits.consumerBytes).contains(id.byteCount)
            ? nil : .invalid("a consumer's id must have 1 to \(QueueLimits.nameBytes) bytes")
    }

    private func check(_ open: OpenConsumer) -> QueueError? {
        if let refusal = check(consumer: open.id) { return refusal }
        let ttl = QueueLimits.ttlMilliseconds
        guard ttl.contains(open.ttlMilliseconds) else {
            return .invalid("the TTL must be \(ttl.lowerBound) to \(ttl.upperBound) milliseconds")
        }
        guard (1...QueueLimits.credit).contains(open.credit) else {
            return .invalid("a consumer's credit must be 1 to \(QueueLimits.credit) messages")
        }
        return open.label.utf8.count <= QueueLimits.labelBytes
            ? nil : .invalid("a label may have at most \(QueueLimits.labelBytes) bytes")
    }

    private func check(_ redrive: Redrive) -> QueueError? {
        if let refusal = check(redrive.queue) { return refusal }
        if redrive.target.byteCount > 0, let refusal = check(redrive.target) { return refusal }
        return redrive.rate <= QueueLimits.redriveRate
            ? nil : .invalid("a redrive may move at most \(QueueLimits.redriveRate) messages per second")
    }
}

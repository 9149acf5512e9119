// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A batch without an answer.
struct OpenBatch: Sendable {
    let token: UInt64
    /// It is nil once its caller has been told that the time is up.
    var deadline: Instant?
    /// Whether its outcome is still asked for after that.
    let hasPops: Bool
    /// When it was first sent in this epoch, and whether it was in any.
    var sentAt: Instant?
    var wasSent = false
    var resendAt = Instant.distantFuture
}

/// Batches share their numbers with the writes, and are repeated as those are, also to the homes of later epochs.
extension CacheRequestor {
    /// The lowest number without an answer.
    var floor: UInt64 { min(writesOpen.first?.key ?? nextWrite, batches.first?.key ?? nextWrite) }

    /// The caller gives each message its body, which it finds by the token.
    package mutating func submitBatch(
        token: UInt64,
        deadline: Instant,
        hasPops: Bool,
        now: Instant,
        into effects: inout RequestorEffects
    ) {
        guard batches.count < configuration.maxCalls * weight else {
            return effects.endedBatches.append((token, .failed(.busy(reason: Self.tooManyCalls))))
        }
        let number = nextWrite
        nextWrite += 1
        nextCheck = min(nextCheck, deadline)
        send(OpenBatch(token: token, deadline: deadline, hasPops: hasPops), number, now, &effects)
    }

    private mutating func send(_ open: OpenBatch, _ number: UInt64, _ now: Instant, _ effects: inout RequestorEffects) {
        var open = open
        // A home that this node still follows without a lease may not be the shard's home any more.
        if home != nil, member != nil, open.sentAt != nil || now < leaseEnd || leavesOut(.sendWithoutLease) {
            let sentAt = open.sentAt ?? now
            open.sentAt = sentAt
            open.wasSent = true
            open.resendAt = now + configuration.resendInterval.backedOff(after: now.since(sentAt))
            let id = RequestID(origin: configuration.origin, number: number)
            effects.send.append(
                .batch(
                    CacheBatch(id: id, floor: min(floor, number), token: open.token, isInquiry: open.deadline == nil)
                )
            )
        } else {
            open.resendAt = now
        }
        nextCheck = min(nextCheck, open.resendAt)
        batches[number] = open
    }

    mutating func sendNewBatches(_ now: Instant, _ effects: inout RequestorEffects) {
        for (number, open) in batches where open.sentAt == nil { send(open, number, now, &effects) }
    }

    mutating func checkBatches(_ now: Instant, _ effects: inout RequestorEffects) {
        for (number, known) in batches {
            var open = known
            if open.deadline ?? .zero <= now {
                let reason = lateness(now)
                guard open.wasSent, open.hasPops, nextWrite - number <= configuration.rememberedWrites else {
                    batches[number] = nil
                    let failure: CacheCallFailure =
                        open.wasSent ? .unknown(reason: reason) : .unavailable(reason: reason)
                    effects.endedBatches.append((open.token, .failed(failure)))
                    continue
                }
                if open.deadline.take() != nil {
                    effects.endedBatches.append((open.token, .late(reason: reason)))
                    open.resendAt = now
                }
            }
            nextCheck = min(nextCheck, open.deadline ?? .distantFuture)
            if open.resendAt <= now {
                send(open, number, now, &effects)
            } else {
                nextCheck = min(nextCheck, open.resendAt)
            }
        }
    }

    mutating func finishBatch(_ number: UInt64, _ answer: [UInt8]?, _ effects: inout RequestorEffects) {
        guard let open = batches.removeValue(forKey: number) else { return statistics.staleMessages += 1 }
        effects.endedBatches.append((open.token, answer.map(BatchResult.ran) ?? .declined))
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclineQueueCore
import SynclineReplica
import SynclineServices

extension QueueView: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "Queue")
    private static let members: [Member<Self>] = [
        Member("name", \.name),
        Member("ready", \.depth.ready),
        Member("in_flight", \.depth.inFlight),
        Member("delayed", \.depth.delayed),
        Member("dead", \.depth.dead),
        Member("bytes", \.bytes),
        Member("oldest_ready_ms", \.oldestReadyMilliseconds),
        Member("oldest_in_flight_ms", \.oldestInFlightMilliseconds),
        Member("published_total", \.totals.published),
        Member("acked_total", \.totals.acked),
        Member("delivered_total", \.totals.delivered),
        Member("expired_total", \.totals.expired),
        Member("purged_total", \.totals.purged),
        Member("dropped_total", \.totals.dropped, "The number of messages that made room in a full queue."),
        Member("dead_lettered_total", \.totals.deadLettered),
        Member("redriven_total", \.totals.redriven),
        Member("duplicates_total", \.totals.duplicates),
        Member("rejected_total", \.totals.rejected, "The number of messages refused; one may count twice."),
        Member("nacked_total", \.totals.nacked),
        Member("returned_total", \.totals.returned),
        Member("leases_expired_total", \.totals.leasesExpired),
        Member("moved_in_total", \.totals.movedIn),
        Member("moved_out_total", \.totals.movedOut),
        Member("waiters", \.waiters, "The number of receives that wait for a message."),
        Member("tenants", \.tenants),
        Member("publish_paused", \.isPublishPaused),
        Member("consume_paused", \.isConsumePaused),
        Member("redrive_left", \.redriveLeft, "The number of messages that a redrive still has to move."),
        .named("dwell", quantiles, "The time from publish to ack, rounded up to a power of two."),
        Member("settings", \.settings),
    ]
    private static let quantiles = ReplyFormat<Self>.record([
        Member("p50_ms", { $0.dwellMilliseconds(0.5) }), Member("p99_ms", { $0.dwellMilliseconds(0.99) }),
    ])
}

private let stamp = "Cluster time in milliseconds."
private let date = "Unix time in milliseconds."
private let body = Member.bytes("body", or: "body_base64") { Base64.encode($0) }

extension ReceivedMessage: ReplyFormatted {
    /// The format of a delivery. `DeliveryEncoder` writes the same RESP faster, and a test keeps the two equal.
    static let view = ReplyFormat.record(members, named: "Delivery")
    private static let members: [Member<Self>] = [
        Member("id", \.id),
        Member("receipt", \.delivery.receipt, "The receipt with which to settle this delivery."),
        body.of { $0.content.body },
        Member("attempts", \.delivery.attempt, "The number of this attempt, counting from 1."),
        Member("key", \.delivery.key),
        Member("published", \.delivery.published, stamp),
        .named("headers", ReplyFormat.headers.of(\.content.headers)),
        Member("priority", { Int($0.delivery.priority) }),
        Member("lease_ms", \.delivery.leaseMilliseconds),
        Member("cause", \.delivery.cause, "The reason why the message came back."),
        Member("dead_letter", ifAny: { DatedDeadLetter($0.delivery.deadLetter, $0.calendar) }),
        Member("published_at", \.publishedDate, date),
        Member("age_ms", { $0.publishedDate.map(WallClock.age(of:)) }),
    ]
}

extension PeekedMessage: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "Message")
    private static let members: [Member<Self>] = [
        Member("id", \.id),
        Member("state", \.record.state),
        Member("bytes", \.record.bytes),
        Member("key", \.record.key),
        Member("tenant", \.record.tenant),
        Member("priority", { Int($0.record.priority) }),
        Member("published", \.record.published, stamp),
        Member("failures", \.record.failures),
        Member("returns", \.record.returns),
        Member("deliveries", \.record.deliveries),
        Member("due", \.record.due, stamp),
        Member("expires", \.record.expires, stamp),
        Member("consumer", \.record.consumer),
        body.of { $0.content?.body },
        Member<Self>.named("headers", ReplyFormat.headers.of { $0.content?.headers ?? [] }).inJSON {
            $0.content != nil
        },
        Member("dead_letter", ifAny: { DatedDeadLetter($0.record.deadLetter, $0.calendar) }),
        Member("published_at", \.publishedDate, date),
        Member("age_ms", { $0.publishedDate.map(WallClock.age(of:)) }),
        Member("due_at", { $0.record.due.flatMap($0.calendar.date(of:)) }, date),
        Member("expires_at", { $0.record.expires.flatMap($0.calendar.date(of:)) }, date),
    ]
}

private struct DatedDeadLetter: ReplyFormatted {
    let letter: DeadLetter
    let diedAt: UInt64?

    init?(_ letter: DeadLetter?, _ calendar: ClusterCalendar) {
        guard let letter else { return nil }
        self.letter = letter
        diedAt = calendar.date(of: letter.died)
    }

    static let view = ReplyFormat.record(members, named: "DeadLetter")
    private static let members: [Member<Self>] = [
        Member("cause", \.letter.cause),
        Member("reason", \.letter.reason, "The reason that the last nack or reject gave."),
        Member("origin", \.letter.originQueue, "The queue in which the message died."),
        Member("attempts", \.letter.attempts),
        Member("died", \.letter.died, stamp),
        Member("died_at", \.diedAt, date),
    ]
}

extension ConsumerView: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "Consumer")
    private static let members: [Member<Self>] = [
        Member("consumer", \.id).inRESP("id"),
        Member("label", \.label),
        Member("ttl_ms", \.ttlMilliseconds),
        Member("remaining_ms", \.remainingMilliseconds, "The time left until it expires, unless it is renewed."),
        Member("credit", \.credit),
        Member("in_flight", \.inFlight),
        Member("waiting", \.waiting, "The number of its receives that wait for a message."),
        Member("age_ms", \.ageMilliseconds),
    ]
}

extension QueueMessageID: ReplyFormatted { static let view: ReplyFormat<Self> = String.view.of(\.description) }

extension Receipt: ReplyFormatted { static let view: ReplyFormat<Self> = String.view.of(\.description) }

extension WallClock {
    /// Returns the milliseconds since a date, or zero when this node's clock is behind the leader's.
    static func age(of date: UInt64) -> UInt64 {
        let now = UInt64(max(0, milliseconds))
        return now - min(now, date)
    }
}

extension MessageState: Worded {}

extension ReturnCause: Worded {}

extension DeadCause: Worded {}

extension PublishStatus: Worded {}

extension SettleOutcome: Worded {}

extension Overflow: Worded {}

extension QueueSide: Worded {}

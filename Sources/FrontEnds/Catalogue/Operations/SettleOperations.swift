// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineFormats
import SynclineQueueCore
import SynclineServices

/// The operations that end deliveries or extend their leases.
enum SettleOperations {
    private static let name = QueueOperations.name
    private static let receipts = Field("receipt", json: "receipts", FieldType.receipt.list(1...QueueLimits.receipts))
        .means("The receipts of the deliveries.")
    private static let receipt = Field("receipt", .receipt).optional.httpOnly.instead(of: receipts)
        .means("The receipt of a single delivery.")
    private static let (delay, at) = (PublishOperations.delay, PublishOperations.moment)
    private static let reason = Field("REASON text", .text(0...QueueLimits.reasonBytes)).or("")
        .means("The reason that a message keeps if it becomes a dead letter.")
    private static let lease = Field("LEASE ms", .number(QueueLimits.leaseMilliseconds))
        .means("The time from the request until the leases end.")

    static let all: [QueueDefinition] = [
        settle("ack", "Acknowledges messages as done, which removes them.", []) { _ in .ack },
        settle("nack", "Counts a failed attempt for each message.", [delay, at, reason]) {
            try .nack(delayMilliseconds: $0[at] ?? $0[delay], reason: $0[reason])
        },
        settle("return", "Gives messages back without counting an attempt.", [delay, at]) {
            try .giveBack(delayMilliseconds: $0[at] ?? $0[delay])
        },
        settle("reject", "Makes dead letters of messages at once.", [reason]) {
            try .reject(reason: $0[reason])
        },
        settle("extend", "Restarts the leases of deliveries.", [lease]) {
            try .extend(leaseMilliseconds: $0[lease])
        },
    ]

    static let results = ReplyFormat.pair(.named("receipt", Receipt.view), .named("result", SettleOutcome.view)).list
    static let settled = ReplyFormat.pair(.number("settled"), .named("results", results))

    private static func settle(
        _ verb: String,
        _ summary: String,
        _ options: [any AnyField],
        _ settlement: @escaping @Sendable (Arguments) throws -> Settlement
    ) -> QueueDefinition {
        QueueDefinition(verb, summary)
            .note("It returns how many deliveries it changed. A message that is already gone is no error.")
            .command("QUEUE.\(verb.uppercased())", "write").route(.post, "/v1/queues/{name}/\(verb)")
            .body(.receipts).free
            .takes([name, receipts, receipt] + options) {
                try .settle(Settle(queue: $0[name], receipts: named($0), settlement: settlement($0)))
            }
            .answersRESP(UInt64.view) { result in
                guard case .settled(let outcomes) = result else { return nil }
                if let problem = outcomes.problem { throw problem }
                return outcomes.done
            }
            .answersHTTP(settled) { result, given in
                guard case .settled(let outcomes) = result else { return nil }
                let shown = (outcomes.done, Array(zip(try named(given), outcomes)))
                guard var problem = outcomes.problem else { return shown }
                problem.evidence = .members(settled.json(shown).members ?? [])
                throw problem
            }
            .status(409, "Some receipts are stale, forged or from another queue. The others were carried out.")
    }

    private static func named(_ given: Arguments) throws -> [Receipt] {
        try given[receipt].map { [$0] } ?? given[receipts]
    }
}

extension [SettleOutcome] {
    var done: UInt64 { UInt64(count { $0 == .done }) }

    /// The problem to report, or nil when every delivery was settled or its message was already gone.
    fileprivate var problem: Problem? {
        let mistakes = compactMap(\.mistake)
        guard let first = mistakes.first else { return nil }
        guard count > 1 else { return Problem(.stale, "\(first); nothing was done") }
        let reasons = SettleOutcome.allCases.filter(contains).compactMap { outcome in
            outcome.mistake.map { mistake in "\(count { $0 == outcome }) × \(mistake)" }
        }
        let others = count - mistakes.count
        let rest = others == 0 ? "nothing was done" : "the other \(others) were carried out"
        var problem = Problem(.stale, "\(mistakes.count) of \(count): \(reasons.joined(separator: "; ")); \(rest)")
        if others > 0 { problem.outcome = "partly_done" }
        return problem
    }
}

extension FieldType<Receipt> {
    static let receipt = Self(schema: .text()) { argument, field in
        if case .bytes(let word) = argument, let receipt = word.withUnsafeReadableBytes({ Receipt($0) }) {
            return receipt
        }
        let text = try argument.text(field)
        if let receipt = Receipt(text) { return receipt }
        throw BadRequest.notAllowed(field, reason: "'\(text.prefix(48))' is not a receipt; pass it as it was delivered")
    }
}

// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import Synchronization

/// The trail logs administrative acts, failed logins and refusals. Any thread may write to it.
final class AuditTrail: Sendable {
    private struct Source: Hashable {
        /// The principal's name, or nil for failed logins.
        var principal: String?
        /// The client's network, or nil for all addresses beyond `maxSources`.
        var network: UInt64?
    }

    /// A source gets one line a second, which shows its last refusal and counts all of them.
    private struct Run {
        var loggedAt: NIODeadline
        var count = 0
        var fields: Logger.Metadata = [:]
    }

    static let maxSources = 64

    private let logger: Logger?
    private let runs = Mutex<[Source: Run]>([:])

    init(_ logger: Logger?) { self.logger = logger }

    func acted(
        _ who: AccessContext,
        _ operation: String,
        name: String,
        _ problem: Problem?,
        _ more: Logger.Metadata = [:]
    ) {
        let fields = Self.fields(who, operation, name, problem?.code ?? "done").merging(more) { own, _ in own }
        logger?.notice("an administrative operation was answered", metadata: fields)
    }

    func refused(_ who: AccessContext, _ operation: String, name: String, _ problem: Problem, at now: NIODeadline) {
        let source = Source(principal: who.login.name, network: who.address.network)
        note(source, Self.fields(who, operation, name, problem.code), now)
    }

    /// The name that was given is left out, because people mix it up with the token.
    func failedLogin(from address: ClientAddress, at now: NIODeadline) {
        note(Source(network: address.network), Self.fields(address, and: ["outcome": "unauthenticated"]), now)
    }

    func tableIsStale() { logger?.warning("shard 0 does not answer, so this node does not learn of changed tokens") }

    private func note(_ source: Source, _ fields: Logger.Metadata, _ now: NIODeadline) {
        let isFirst = runs.withLock { runs in
            let source =
                runs[source] != nil || runs.count < Self.maxSources ? source : Source(principal: source.principal)
            let known = runs[source]
            runs[source] =
                known.map { Run(loggedAt: $0.loggedAt, count: $0.count + 1, fields: fields) } ?? Run(loggedAt: now)
            return known == nil
        }
        if isFirst { log(source, fields, count: 1) }
    }

    func flush(at now: NIODeadline) {
        let due = runs.withLock { runs in
            let due = runs.filter { now - $0.value.loggedAt >= .seconds(1) }
            for (source, run) in due { runs[source] = run.count > 0 ? Run(loggedAt: now) : nil }
            return due
        }
        for (source, run) in due where run.count > 0 { log(source, run.fields, count: run.count) }
    }

    private func log(_ source: Source, _ fields: Logger.Metadata, count: Int) {
        var fields = fields
        fields["count"] = "\(count)"
        logger?.warning(source.principal == nil ? "a login failed" : "an operation was refused", metadata: fields)
    }

    private static func fields(_ who: AccessContext, _ operation: String, _ name: String, _ outcome: String)
        -> Logger.Metadata
    {
        fields(
            who.address,
            and: [
                "principal": "\(who.login.name)", "operation": "\(operation)", "name": "\(name)",
                "outcome": "\(outcome)",
            ]
        )
    }

    private static func fields(_ address: ClientAddress, and others: Logger.Metadata) -> Logger.Metadata {
        var fields = others
        fields["client"] = "\(address.text)"
        fields["proxy"] = address.proxy.map { "\(ClientAddress($0.address).text)" }
        fields["scheme"] = address.proxy?.scheme.map { "\($0)" }
        return fields
    }
}

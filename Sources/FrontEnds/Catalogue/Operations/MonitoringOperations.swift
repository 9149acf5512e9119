// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclinePorts
import SynclineQueueCore
import SynclineServices
import SynclineTelemetry

enum MonitoringOperations {
    private static let entries = Field("limit", .count(0...RequestLimits.slowLogEntries)).or(128)
        .means("The maximum number of operations in the answer.")
    private static let prefix = Field("prefix", .text(0...QueueLimits.nameBytes)).or("")
        .means("The prefix of the names of the queues to show.")
    private static let queues = Field("limit", .count(1...QueueSeries.maxQueues)).or(QueueSeries.maxQueues)
        .means("The maximum number of queues to show, in the order of their names.")

    static let all: [NodeDefinition] = [
        NodeDefinition("getSlowLog", "Lists this node's slow operations, the newest first.")
            .route(.get, "/v1/slowlog").takes([entries]).permissions(.node(.read))
            .serves(.single(.named("operations", SlowOperation.view.list))) { given, call in
                try call.slowLog.entries(for: call.accessContext.login, limit: given[entries])
            },
        NodeDefinition("resetSlowLog", "Empties this node's slow log.")
            .route(.delete, "/v1/slowlog").permissions(.node(.admin))
            .serves(.single(.named("removed", Int.view))) {
                $1.slowLog.reset(as: "DELETE /v1/slowlog", by: $1.accessContext)
            },
        NodeDefinition("queueMetrics", "Returns the depth and age of each readable queue for Prometheus.")
            .route(.get, "/metrics/queues").takes([prefix, queues]).permissions(Permission(.read, .queue, [], .some))
            .servesRaw("text/plain") { given, call in
                let text = try await QueueSeries.text(prefix: given[prefix], limit: given[queues], call.cluster)
                return .text(200, contentType: MetricsRegistry.contentType, text)
            },
    ]
}

extension SlowOperation: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "SlowOperation")
    static let members: [Member<Self>] = [
        Member("id", \.id, "A number that rises by one with each entry until the node restarts."),
        Member("start_unix_ms", \.unixMilliseconds),
        Member("duration_us", \.microseconds),
        Member("command", \.command, "The name of the command, or the method and pattern of the route."),
        Member(
            "name",
            { $0.names.first },
            "The first key, queue or lock, or `(hidden)` if the caller may not read it."
        ),
        Member(
            "address",
            \.address,
            "The client's address. Without `admin node:*`, it is null for the clients of other principals."
        ),
        Member("principal", \.principal, "The client's principal. It is null where `address` is, and without a token."),
        Member("trace_id", \.traceID),
        Member("span_id", \.spanID),
        Member("detail", \.detail, "A script's SHA-1, or the first commands of an `EXEC`."),
        Member("names", \.names, "The first different keys, queues or locks."),
        Member("more_names", \.moreNames, "The number of further ones."),
    ]
}

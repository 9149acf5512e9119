// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineCacheCore
import SynclinePorts
import SynclineServices
import SynclineTelemetry

/// The operations that show what clients do in the whole cluster. They list only what the caller may read.
enum ActivityOperations {
    private static let keyLimit = Field("limit", .count(1...LargestKeys.limit)).or(20)
        .means("The maximum number of keys in each list.")
    private static let limit = Field("limit", .count(1...ChannelUse.limit)).or(100)
        .means("The maximum number of entries in the list.")
    private static let database = Field("db", .count(0...CacheDatabase.count - 1)).or(0).means("The database.")
    private static let names = Field(
        "key",
        FieldType.bytes(limit: CacheLimits.keyBytes).repeated(1...KeySeries.maxKeys)
    )
    .means("The keys, each as a parameter of its own.")

    static let all: [NodeDefinition] = [
        NodeDefinition("getTopKeys", "Lists the hottest keys, the biggest keys, and the longest lists and streams.")
            .note(
                "Rates are estimates for the last seconds. Asking starts the sampling, which takes a second."
            )
            .route(.get, "/v1/cluster/keys").takes([keyLimit]).permissions(.node(.read))
            .serves(TopKeys.view) { try await $1.node.activity.topKeys(limit: $0[keyLimit]) },
        NodeDefinition(
            "listClients",
            "Lists the connections of the Redis protocol, those with the most commands first."
        )
        .note("Without `admin node:*`, it lists only those of the caller's principal.")
        .route(.get, "/v1/cluster/clients").takes([limit]).permissions(.node(.read))
        .serves(list("clients", of: ClientRecord.members, named: "Client")) {
            try await $1.node.activity.busiestClients(limit: $0[limit])
        },
        NodeDefinition("listChannels", "Lists the channels and patterns, those with the most subscribers first.")
            .route(.get, "/v1/cluster/channels").takes([limit]).permissions(.node(.read))
            .serves(list("channels", of: ChannelUse.view)) { try await $1.node.activity.channels(limit: $0[limit]) },
        NodeDefinition("listSlowOperations", "Lists the slow operations of all nodes, the newest first.")
            .route(.get, "/v1/cluster/slowlog").takes([limit]).permissions(.node(.read))
            .serves(list("operations", of: SlowOperation.members, named: "SlowOperationAtNode")) {
                try await $1.node.activity.slowOperations(limit: $0[limit])
            },
        NodeDefinition("describeKey", "Shows a key's type, size, time to live and first members.")
            .route(.get, "/v1/cache/{key}/info").takes([CacheOperations.key, database]).permissions([])
            .note("It needs the grant `read` for the key.").status(404, "The key does not exist.")
            .serves(KeyDetails.view) { given, call in
                try await KeyDetails(of: key(given[CacheOperations.key].name, given), call.cluster)
            },
        NodeDefinition("keyMetrics", "Returns the lengths of the named keys for Prometheus.")
            .route(.get, "/metrics/keys").takes([names, database]).permissions([])
            .note("It needs the grant `read` for the keys.")
            .servesRaw("text/plain") { given, call in
                let text = try await KeySeries.text(of: given[names].map { try key($0, given) }, call.cluster)
                return .text(200, contentType: MetricsRegistry.contentType, text)
            },
    ]

    private static func key(_ name: [UInt8], _ given: Arguments) throws -> CacheKey {
        CacheKey(name, in: CacheDatabase(try given[database]) ?? .zero)
    }

    private static func list<Item>(_ name: String, of view: ReplyFormat<Item>) -> ReplyFormat<ClusterList<Item>> {
        .record([
            .named(name, view.list.of { $0.items }),
            Member("total", { $0.total }, "The number of entries that were found, before the limit."),
            Member("silent_nodes", { $0.silentNodes }, silence),
        ])
    }

    private static func list<Item>(_ name: String, of members: [Member<Item>], named schema: String)
        -> ReplyFormat<ClusterList<AtNode<Item>>>
    {
        let own: [Member<AtNode<Item>>] = members.map { member in member.of { (placed: AtNode<Item>) in placed.item } }
        return list(name, of: .record([Member("node", { $0.node })] + own, named: schema))
    }

    fileprivate static let silence = "The nodes that gave no answer, whose part is missing."
}

extension TopKeys: ReplyFormatted {
    static let view = ReplyFormat.record(members)
    private static let members: [Member<Self>] = [
        Member("hot", \.hot, "The keys with the most requests."),
        Member("request_rate", \.requestRate, "The requests for any key in a second."),
        Member("big", \.big, "The keys with the most bytes."),
        Member("long", \.long, "The lists and streams with the most members."),
        Member("silent_nodes", \.silentNodes, ActivityOperations.silence),
    ]
}

extension HotKey: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "HotKey")
    private static let members: [Member<Self>] = [
        Member("key", \.key), Member("db", \.key.database.number),
        Member("rate", \.rate, "The requests in a second."),
        Member("clients", \.clients, "The busiest clients. Each stands for all with its host, name and principal."),
    ]
}

extension HotKey.Client: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "KeyClient")
    private static let members: [Member<Self>] = [
        Member("id", \.user.id, "The id that `CLIENT KILL` takes, or null for a client of HTTP."),
        Member("node", \.node), Member("address", \.user.address), Member("name", \.user.name),
        Member("principal", \.user.principal),
        Member("rate", \.rate, "Its requests for the key in a second, at least."),
    ]
}

extension KeySize: ReplyFormatted {
    static let view = ReplyFormat.record(parts, named: "KeySize")
    private static let parts: [Member<Self>] = [
        Member("key", \.key), Member("db", \.key.database.number), Member("type", \.type.word),
        Member("bytes", \.bytes, "The bytes that it counts for in the store."),
        Member("members", \.members, "The number of its members, or null for a string."),
    ]
}

extension ClientRecord {
    fileprivate static let members: [Member<Self>] = [
        Member("id", \.id), Member("address", \.address), Member("name", \.name), Member("principal", \.user),
        Member("library", \.library), Member("db", \.database), Member("age_s", \.ageSeconds),
        Member("idle_s", \.idleSeconds), Member("flags", \.flags, "The letters of `CLIENT LIST`."),
        Member("command", \.command, "Its last command."), Member("commands_total", \.commands),
        Member("channels", { $0.channels + $0.shardChannels }), Member("patterns", \.patterns),
        Member("memory_bytes", \.bytes, "The bytes of its commands that wait, and of answers that it has not taken."),
    ]
}

extension ChannelUse: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "Channel")
    private static let members: [Member<Self>] = [
        .named("name", ReplyFormat.bytes.of(\.topic.name)), Member("kind", \.topic.kind),
        Member("subscribers", \.subscribers),
    ]
}

extension Topic.Kind: Worded { var word: String { self == .shardChannel ? "shard_channel" : "\(self)" } }

extension KeyDetails: ReplyFormatted {
    static let view = ReplyFormat.record(parts)
    private static let parts: [Member<Self>] = [
        Member("type", \.type.word), Member("bytes", \.bytes, "The bytes that it counts for in the store."),
        Member("members", \.members, "The number of its members, or null for a string."),
        Member("ttl_ms", \.remaining, "The time that it has left, or null if it never expires."),
        Member(
            "first",
            \.first,
            "Up to \(maxEntries) members or the string, with each part cut at \(partBytes) bytes."
        ),
    ]
}

extension KeyDetails.Entry: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "KeyEntry")
    private static let members: [Member<Self>] = [
        .named("name", ReplyFormat.bytes.nullable.of(\.name), "A field, a member or a stream's id."),
        .named("value", ReplyFormat.bytes.nullable.of(\.value), "A value, a score or the fields of a stream's entry."),
    ]
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineFormats
import SynclinePorts
import SynclinePrimitives
import SynclineRESP
import SynclineServices

extension CacheOperations {
    private static let cursor = Field("cursor", .cursor).optional
        .means("The cursor of the previous page, unchanged. It is 0 at the start and after the last page.")
    private static let pattern = Field("match", .bytes()).optional
        .means("A pattern of `*`, `?` and `[a-z]`. Only keys that match are listed, so a page may be empty.")
    private static let everywhere = Field("ALL", .flag()).or(false)
        .means("Whether every node writes back. If some do not answer in time, the error `partly_done` names them.")

    static let administration: [CacheDefinition] = [
        CacheDefinition("listKeys", "Lists the keys page by page, in no order. A key may be listed twice.")
            .route(.get, "/v1/keys").everywhere
            .takesKeys([cursor, pattern, CommonFields.pageSize]) { given in
                var scan = CacheScan(cursor: try given[cursor] ?? 0)
                scan.count = try given[CommonFields.pageSize]
                scan.pattern = try given[pattern].map { KeyPattern($0) }
                return .scan(scan)
            }
            .answers(.pair(.named("keys", CacheKey.view.list), .named("cursor", String.view))) {
                if case .page(let page) = $0 { (page.keys, String(page.next)) } else { nil }
            },
        CacheDefinition("countKeys", "Returns how many keys a database has.")
            .route(.get, "/v1/keys/count").takesKeys([]) { _ in .count(.zero) }
            .answers(.single(.number("keys"))) { if case .figures(let figures) = $0 { figures.count } else { nil } },
        CacheDefinition("clearCache", "Empties the database `db`, or else all that the caller may clear.")
            .route(.post, "/v1/cache/clear").takesKeys([]) { _ in .removeAll }
            .answers(.single(.flag("cleared"))) { $0 == .removedAll ? true : nil },
        CacheDefinition("getCache", "Shows the statistics of this node's cache.")
            .command("CACHE.STATS", "readonly fast").route(.get, "/v1/cache")
            .takes([]) { _ in .statistics }
            .answers(CacheStatistics.view) { if case .statistics(let statistics) = $0 { statistics } else { nil } },
        CacheDefinition("flushCache", "Writes back this node's modified cached copies and returns their number.")
            .command("CACHE.FLUSH", "write admin").route(.post, "/v1/cache/flush")
            .takes([everywhere]) { try .flush(everywhere: $0[everywhere]) }
            .answers(.single(.named("lines", Int.view))) { if case .flushed(let lines) = $0 { lines } else { nil } },
        CacheDefinition("resealCache", "Rewrites one page of encrypted values with the first key of `cache-keys`.")
            .note("Prefer `syncline cache reseal`, which first checks that all nodes have the same keys.")
            .route(.post, "/v1/cache/reseal")
            .takes([cursor, CommonFields.pageSize]) {
                try .reseal(cursor: $0[cursor] ?? 0, count: $0[CommonFields.pageSize])
            }
            .answers(ResealPage.view) { if case .resealed(let page) = $0 { page } else { nil } },
        CacheDefinition("getLine", "Shows the state, version and lease with which each node holds a key.")
            .command("LINE", "readonly").route(.get, "/v1/cache/{key}/line").everywhere
            .takesKeys([key]) { try .inspect($0[key]) }
            .answersRESP(line) { if case .line(let report) = $0 { (nil, report) } else { nil } }
            .answersHTTP(line) { if case .line(let report) = $0 { (try $1[key], report) } else { nil } },
        CacheDefinition("evictLine", "Drops this node's cached copy of a key and tells whether it had one.")
            .note("The key stays: writes under way finish first, and a modified cached copy is written back.")
            .command("CACHE.EVICT", "write admin").route(.post, "/v1/cache/{key}/evict")
            .takesKeys([key]) { try .evict($0[key]) }
            .answers(.single(.flag("evicted"))) { if case .evicted(let wasHeld) = $0 { wasHeld } else { nil } },
    ]

    private static let line = ReplyFormat.record(lineMembers, named: "CacheLine")
    private static let lineMembers: [Member<(CacheKey?, LineReport)>] = [
        Member("key", ifAny: \.0).inRESP(nil),
        Member("shard", \.1.shard),
        Member("home", \.1.home, "The key's shard leader, which tracks its cached copies."),
        Member("epoch", \.1.epoch, "The shard leader's Raft term."),
        Member("nodes", \.1.nodes),
        Member("type", ifAny: { $0.1.collection.map { KeyType($0.type).word } }, "The type of the key's collection."),
        Member("members", ifAny: { $0.1.collection?.count }, "The number of its members."),
    ]
}

extension NodeLine: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "NodeLine")
    private static let members: [Member<Self>] = [
        Member("node", \.node),
        Member("reachable", \.isReachable),
        Member("state", \.state),
        Member("version", \.version),
        Member("lease_ms", \.leaseRemaining, "The time for which the node may answer from its cached copies."),
    ]
}

extension CacheStatistics: ReplyFormatted {
    static let view = ReplyFormat.record(totals + groups, named: "CacheStatistics")
    private static let totals = CacheStatistics().figures.enumerated().map { index, figure in
        Member<Self>(figure.name, { $0.figures[index].value })
    }
    private static let groups: [Member<Self>] = [
        .named("lines", counts.of(\.linesByState), "The number of the node's cached copies in each state."),
        .named("transitions", counts.of(\.moves), "The number of changes of state, such as `IS` for I to S."),
    ]
    private static let counts = ReplyFormat<[(name: String, value: UInt64)]>(schema: .map(.integer())) { counts in
        .object(counts.map { JSONValue.Member($0.name, .number($0.value)) })
    } write: { counts, writer in
        writer.map(counts.count)
        for count in counts { writer.pair(count.name, count.value) }
    }
}

extension CacheKey: ReplyFormatted { static let view: ReplyFormat<Self> = ReplyFormat.bytes.of(\.name) }

extension CacheVersion: ReplyFormatted { static let view: ReplyFormat<Self> = String.view.of(\.description) }

extension CacheDurability: Worded {}

extension LineState: Worded { var word: String { letter } }

extension FieldType<UInt64> {
    /// A cursor as text, because many JSON parsers do not keep 64 bits exact.
    fileprivate static let cursor: Self = FieldType<String>.text().map { text, field in
        switch try? JSONParser.parse(text) {
        case .null: 0
        case .integer(let cursor) where cursor >= 0: UInt64(cursor)
        case .unsigned(let cursor): cursor
        default: throw BadRequest.wrongType(field.json, expected: "the cursor of the previous page")
        }
    }
}

extension ResealPage: ReplyFormatted {
    static let view = ReplyFormat.record(members)
    private static let members: [Member<Self>] = [
        Member("cursor", { String($0.next) }),
        Member("checked", \.checked, "The number of keys of the page that have an encrypted prefix."),
        Member("resealed", \.resealed, "The number of values rewritten."),
        Member("failed", \.failed, "The number of values left alone because they cannot be decrypted or encrypted."),
        Member("problems", \.problems, "The explanations of the first \(KeyList.maxKeys) failures."),
    ]
}

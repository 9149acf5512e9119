// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclineQueueCore
import SynclineServices

/// The operations of the cache. By HTTP, values are raw bytes and their versions are entity tags. RESP has Redis' own
/// commands for values.
enum CacheOperations {
    static let key = Field(
        "key",
        FieldType.bytes(limit: CacheLimits.keyBytes).map { bytes, _ in CacheKey(bytes, in: .zero) }
    )
    .means("The key, which may contain any bytes. A path has them percent-encoded, with `%2F` for a slash.")
    private static let value = Field("value", .bytes(limit: CacheLimits.valueBytes))
        .means("The value, which is the request's body whatever its Content-Type is.")
    /// The time to live, with a bound up to which every JSON parser keeps numbers exact.
    private static let ttl = Field("ttl_ms", .integer(1...(1 << 53 - 1))).optional
        .means("The time after which the key expires. Without it, the key never expires.")
    private static let keepsTTL = Field("keep_ttl", .flag()).or(false)
        .means("Whether the key expires when its previous value would have.")
    private static let durability = Field("durability", .word(CacheDurability.self)).optional
        .means("The place that the write must reach before it is answered. The node's settings give the default.")
    private static let lock = PublishOperations.lock
        .means("A lock that guards the write, which is refused unless the token is the lock's latest.")
    private static let amount = Field("by", .integer()).or(1).means("The number to add.")

    private static let version = Member.named("version", CacheVersion.view)
    private static let fenced = "The lock's token is out of date. Nothing was done."
    private static let failed = "The condition did not hold. Nothing was done."

    static let values: [CacheDefinition] = [
        CacheDefinition("getValue", "Returns the latest value of a key.")
            .route(.get, "/v1/cache/{key}")
            .requestHeaders([
                "If-None-Match": "An ETag. The answer is 304 while the value has it.",
                "If-Match": "An ETag. The answer is 412 unless the value has it.",
            ])
            .takesKeys([key]) { try .read($0[key]) }
            .answersRaw("application/octet-stream", present)
            .answerHeaders([
                "ETag": "The value's version.",
                "Syncline-State": "The state of this node's cached copy: M, E, S or I.",
                "Syncline-TTL-Ms": "The milliseconds left to a key that expires.",
            ])
            .status(304, "The value still has the version in If-None-Match.").status(404, "The key does not exist.")
            .status(409, "The key holds a collection.")
            .status(412, "The value does not have the version in If-Match."),
        CacheDefinition("setValue", "Sets the value of a key and returns its version, which is also the ETag.")
            .route(.put, "/v1/cache/{key}").body(.value, raw: value)
            .requestHeaders([
                "If-Match": "The ETag that the value must have to be set, or `*` if the key must only exist.",
                "If-None-Match": "The tag `*`, with which the value is set only if the key does not exist.",
            ])
            .takesKeys([key, value, ttl, keepsTTL, durability, lock]) {
                try write(
                    .set(value: $0[value], expiry: expiry($0), condition: $0.preconditions.ofWrite(), wantsOld: false),
                    $0
                )
            }
            .answersHTTP(.single(version)) { result, _ in
                guard case .written(let answer, let version) = result else { return nil }
                guard answer == .done else { throw Preconditions.failed(version) }
                return version
            } finish: {
                .fields([$0.entityTag], .json(200, $1))
            }
            .status(409, fenced).status(412, failed),
        CacheDefinition("removeValue", "Removes a key and tells whether it existed.")
            .route(.delete, "/v1/cache/{key}")
            .requestHeaders(["If-Match": "The ETag that the value must have for the key to be removed."])
            .takesKeys([key, durability, lock]) {
                try write(.remove(condition: $0.preconditions.ofRemoval(), wantsOld: false), $0)
            }
            .answersHTTP(.single(.flag("removed"))) { result, given in
                guard case .written(.count(let count), let version) = result else { return nil }
                if count == 0, given.preconditions.match != nil { throw Preconditions.failed(version) }
                return count > 0
            }
            .status(409, fenced).status(412, failed),
        CacheDefinition("incrementValue", "Adds to a decimal integer. A key that does not exist counts as 0.")
            .note("Do not send it again when its outcome is unknown, because it may be added twice.")
            .route(.post, "/v1/cache/{key}/increment")
            .takesKeys([key, amount, durability, lock]) {
                try write(.add($0[amount]), $0)
            }
            .answersHTTP(.pair(.named("value", Int64.view), version)) { result, _ in
                if case .written(.count(let value), let version) = result { (value, version) } else { nil }
            } finish: {
                .fields([$0.1.entityTag], .json(200, $1))
            }
            .status(409, fenced),
        CacheDefinition("expireValue", "Sets or removes the expiry of a key and tells whether that changed it.")
            .route(.post, "/v1/cache/{key}/expire")
            .takesKeys([key, ttl, durability, lock]) {
                try write(.expire(expiry($0), condition: .always, wantsValue: false), $0)
            }
            .answersHTTP(.pair(.flag("changed"), version)) { result, _ in
                if case .written(.count(let count), let version) = result { (count > 0, version) } else { nil }
            }
            .status(409, fenced),
    ]

    /// The operation is made last, so that a bad field gets 400 and not the 412 that invites another attempt.
    private static func write(
        _ operation: @autoclosure () throws -> CacheOperation,
        _ given: Arguments
    ) throws -> CacheRequest {
        var options = CacheWriteOptions()
        options.durability = try given[durability]
        options.lock = try given[lock].map { CacheLockGuard(namespace: $0.namespace, name: $0.name, token: $0.token) }
        return try .write(given[key], operation(), options)
    }

    private static func expiry(_ given: Arguments) throws -> ExpiryChange {
        let keeps = try given[keepsTTL]
        guard let milliseconds = try given[ttl] else { return keeps ? .keep : .never }
        guard !keeps else { throw BadRequest.notAllowed(keepsTTL.info, reason: "ttl_ms is given too") }
        return .after(milliseconds)
    }

    private static func present(_ result: CacheResult, _ given: Arguments) throws -> HTTPAnswer? {
        guard case .read(let read) = result else { return nil }
        guard read.collection == nil else { throw Problem(CacheRefusal.wrongType) }
        guard let value = read.value else {
            if given.preconditions.match != nil { throw Preconditions.failed(nil) }
            throw Problem(.noKey, "the cache has no such key: it expired, was removed or never existed")
        }
        // Clients may keep the value, but they must ask about their copy each time.
        var fields = [read.version.entityTag, ("Cache-Control", "no-cache"), ("Syncline-State", read.state.letter)]
        if let remaining = read.timeToLive { fields.append(("Syncline-TTL-Ms", String(remaining))) }
        return .fields(fields, try given.preconditions.isUnchanged(read.version) ? .bytes(304, []) : .bytes(200, value))
    }
}

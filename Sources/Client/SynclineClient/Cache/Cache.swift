// SPDX-License-Identifier: Apache-2.0
import SynclineRESP

extension SynclineClient {
    /// The cluster's coherent cache, with the keys of the configuration's `database`.
    public var cache: Cache { Cache(client: self) }
}

/// Text or bytes that can be a key or value of the cache.
public protocol CacheBytes: Sendable {
    var cacheBytes: [UInt8] { get }
}

extension String: CacheBytes {
    public var cacheBytes: [UInt8] { Array(utf8) }
}

extension [UInt8]: CacheBytes {
    public var cacheBytes: [UInt8] { self }
}

/// The cluster's coherent cache: every node answers reads from its own memory, and no client anywhere reads a value
/// older than the last one written.
///
/// A key has at most 4,096 bytes and a value at most 8 MiB. The client does not resend a change whose answer is lost,
/// because another client's change could come between the two attempts. The call fails with the outcome
/// ``SynclineError/Outcome/unknown``.
///
/// ```swift
/// try await client.cache.set("greeting", "hello", ttl: .seconds(60))
/// let text = try await client.cache.text("greeting")
/// ```
public struct Cache: Sendable {
    let client: SynclineClient

    // MARK: Reading

    /// Returns the latest value, or nil if there is no such key.
    public func get(_ key: some CacheBytes) async throws(SynclineError) -> [UInt8]? {
        guard let value = try await client.values.find(Command("GET", key)) else { return nil }
        guard let bytes = Reply.bytes(value) else { throw Reply.unexpected("GET") }
        return bytes
    }

    /// Returns the latest value as text, or nil if the key does not exist. Invalid UTF-8 becomes U+FFFD.
    public func text(_ key: some CacheBytes) async throws(SynclineError) -> String? {
        try await get(key).map { String(decoding: $0, as: UTF8.self) }
    }

    /// Returns the latest values of several keys. They all stood there at one moment.
    public func get(_ keys: [some CacheBytes]) async throws(SynclineError) -> [[UInt8]?] {
        if keys.isEmpty { return [] }
        var command = Command("MGET")
        for key in keys { command.append(bytes: key.cacheBytes) }
        guard let items = try await client.values.call(command).elements, items.count == keys.count else {
            throw Reply.unexpected("MGET")
        }
        return items.map { $0.isNull ? nil : Reply.bytes($0) }
    }

    public func exists(_ key: some CacheBytes) async throws(SynclineError) -> Bool {
        try await client.values.count(Command("EXISTS", key)) == 1
    }

    /// Returns how long a key has left.
    public func timeToLive(_ key: some CacheBytes) async throws(SynclineError) -> TimeToLive {
        switch try await client.values.call(Command("PTTL", key)).int {
        case .some(-2): return .absent
        case .some(-1): return .forever
        case .some(let left) where left >= 0: return .left(.milliseconds(left))
        default: throw Reply.unexpected("PTTL")
        }
    }

    // MARK: Writing

    /// Sets a value that expires after `ttl`, or never if that is nil.
    public func set(
        _ key: some CacheBytes,
        _ value: some CacheBytes,
        ttl: Duration? = nil
    ) async throws(SynclineError) {
        var options = SetOptions()
        options.ttl = ttl
        _ = try await set(key, value, options)
    }

    /// Sets a value if the options' condition holds.
    ///
    /// - Returns: whether it was set.
    /// - Throws: ``SynclineError`` with ``SynclineError/Code/fenced`` when the lock's token is out of date, and others.
    public func set(
        _ key: some CacheBytes,
        _ value: some CacheBytes,
        _ options: SetOptions
    ) async throws(SynclineError) -> Bool {
        var command = Command("SET", key)
        command.append(bytes: value.cacheBytes)
        switch options.condition {
        case .always: break
        case .absent: command.append("NX")
        case .present: command.append("XX")
        case .equals(let bytes):
            command.append("IFEQ")
            command.append(bytes: bytes)
        case .version(let version): command.append("IFVERSION", version)
        }
        if let ttl = options.ttl {
            command.append("PX", "\(ttl.wholeMilliseconds)")
        } else if options.keepsTTL {
            command.append("KEEPTTL")
        }
        if let durability = options.durability { command.append("DURABILITY", durability.rawValue) }
        command.append(fence: options.lock)
        return try await !client.values.call(command, repeatable: .no).isNull
    }

    /// Sets a value only if the key has the value `old` or, if `old` is nil, does not exist.
    ///
    /// - Returns: whether it was set.
    public func compareAndSet(
        _ key: some CacheBytes,
        from old: (some CacheBytes)?,
        to new: some CacheBytes
    ) async throws(SynclineError) -> Bool {
        var options = SetOptions()
        options.condition = old.map { .equals($0.cacheBytes) } ?? .absent
        return try await set(key, new, options)
    }

    /// Removes a key.
    ///
    /// - Returns: whether it was there.
    @discardableResult
    public func delete(_ key: some CacheBytes) async throws(SynclineError) -> Bool {
        try await client.values.count(Command("DEL", key), repeatable: .no) == 1
    }

    /// Adds to a number in decimal notation; an absent key counts as 0.
    ///
    /// - Returns: the new number.
    @discardableResult
    public func increment(_ key: some CacheBytes, by addend: Int64 = 1) async throws(SynclineError) -> Int64 {
        let command = Command("INCRBY", key).appending("\(addend)")
        guard let number = try await client.values.call(command, repeatable: .no).int else {
            throw Reply.unexpected("INCRBY")
        }
        return number
    }

    /// Sets the time after which a key expires.
    ///
    /// - Returns: false when there is no such key.
    @discardableResult
    public func expire(_ key: some CacheBytes, after time: Duration) async throws(SynclineError) -> Bool {
        let command = Command("PEXPIRE", key).appending("\(time.wholeMilliseconds)")
        return try await client.values.count(command, repeatable: .no) == 1
    }

    /// Removes a key's expiry.
    ///
    /// - Returns: whether it had one.
    @discardableResult
    public func persist(_ key: some CacheBytes) async throws(SynclineError) -> Bool {
        try await client.values.count(Command("PERSIST", key), repeatable: .no) == 1
    }

    // MARK: Many keys

    /// Returns a page of keys in no order. A full scan lists every key that existed throughout, possibly twice.
    ///
    /// - Parameters:
    ///   - pattern: a filter with the wildcards `*`, `?` and `[a-z]`. With a filter, any page may be empty.
    ///   - cursor: 0 for the first page, and then the cursor that the previous page returned.
    ///   - limit: the approximate number of keys in a page.
    /// - Returns: a page and the cursor of the next one, which is 0 after the last page.
    public func keys(
        matching pattern: String? = nil,
        cursor: UInt64 = 0,
        limit: Int = 100
    ) async throws(SynclineError) -> (keys: [[UInt8]], cursor: UInt64) {
        var command = Command("SCAN", "\(cursor)", "COUNT", "\(limit)")
        if let pattern { command.append("MATCH", pattern) }
        let value = try await client.values.call(command)
        guard let parts = value.elements, parts.count == 2, let next = parts[0].string.flatMap({ UInt64($0) }),
            let items = parts[1].elements
        else { throw Reply.unexpected("SCAN") }
        return (items.compactMap { Reply.bytes($0) }, next)
    }

    /// Returns how many keys the client's database has.
    public func count() async throws(SynclineError) -> Int {
        try await client.values.count(Command("DBSIZE"))
    }

    /// Removes every key of the client's database, and none of the other databases.
    public func removeAll() async throws(SynclineError) {
        _ = try await client.values.call(Command("FLUSHDB"), repeatable: .no)
    }

    // MARK: The node

    /// Returns the state of a key at every node.
    public func line(_ key: some CacheBytes) async throws(SynclineError) -> CacheLine {
        try await Reply.cacheLine(client.values.call(Command("LINE", key)))
    }

    /// Returns the statistics of the node that this client is connected to.
    public func stats() async throws(SynclineError) -> CacheStats {
        try await Reply.cacheStats(client.values.call(Command("CACHE.STATS")))
    }

    /// Writes back the values that only the connected node has. With `everywhere`, every node does so.
    ///
    /// - Returns: the number of lines that were written back.
    /// - Throws: ``SynclineError`` with ``SynclineError/Code/partlyDone`` if time ran out or some nodes did not answer.
    ///   The message names those nodes.
    @discardableResult
    public func flush(everywhere: Bool = false) async throws(SynclineError) -> Int {
        // What was written back is not written again, so a second sending is harmless.
        let command = everywhere ? Command("CACHE.FLUSH", "ALL") : Command("CACHE.FLUSH")
        return try await slowCount(command)
    }

    /// Drops the connected node's copy of a key, after writing it back if necessary. The key itself remains.
    ///
    /// - Returns: whether it had one.
    @discardableResult
    public func evict(_ key: some CacheBytes) async throws(SynclineError) -> Bool {
        try await slowCount(Command("CACHE.EVICT", key)) == 1
    }

    // MARK: Helpers

    /// Sends a command that may take a node a long time. The node itself reports when the time was not enough.
    private func slowCount(_ command: Command) async throws(SynclineError) -> Int {
        let reply = try await client.values.call([command], attempt: client.configuration.requestTimeout)[0].get()
        return try Reply.count(reply.value, command.verb)
    }
}

extension Command {
    fileprivate init(_ name: String, _ key: some CacheBytes) {
        self.init(name)
        append(bytes: key.cacheBytes)
    }
}

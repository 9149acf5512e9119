// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclineRESP

/// The copying of one key. Without a target it only reads, and finds the same obstacles.
struct KeyCopy {
    /// The commands for a type of collection, and the words that a member has in them.
    private typealias Kind = (count: String, read: String, add: String, width: Int)

    private static let kinds: [String: Kind] = [
        "hash": ("HLEN", "HSCAN", "HSET", 2), "set": ("SCARD", "SSCAN", "SADD", 1),
        "zset": ("ZCARD", "ZSCAN", "ZADD", 2),
        "list": ("LLEN", "LRANGE", "RPUSH", 1), "stream": ("XLEN", "XRANGE", "XADD", 0),
    ]
    private static let pageMembers = 512
    private static let commandBytes = 1 << 20

    let key: [UInt8]
    let source: ImportLink
    let target: ImportLink?
    private(set) var bytes = 0
    private(set) var isCollection = false

    /// Returns false if the key has expired meanwhile.
    mutating func run() async throws -> Bool {
        guard key.count <= CacheLimits.keyBytes else {
            throw ImportRefusal(reason: "a key may have \(CacheLimits.keyBytes) bytes")
        }
        let type = try await source.ask("TYPE", key: key).string ?? "none"
        guard type != "none" else { return false }
        guard type != "string" else { return try await copyString() }
        guard let kind = Self.kinds[type] else { throw ImportRefusal(reason: "Syncline has no type \(type)") }
        isCollection = true
        let stream = type == "stream" ? try await source.ask("XINFO STREAM", key: key) : nil
        guard stream?["groups"]?.int ?? 0 == 0 else { throw ImportRefusal(reason: "Syncline has no consumer groups") }
        if let target, try await target.ask("EXISTS", key: key).int == 1 {
            // The old value must not go for one that turns out to be beyond a limit.
            var trial = KeyCopy(key: key, source: source, target: nil)
            _ = try await trial.run()
        }
        try await target?.ask("DEL", key: key)
        do {
            if let last = stream?["last-generated-id"]?.string {
                try await copyEntries(through: last)
            } else {
                try await copyMembers(kind)
            }
            return try await finish(kind)
        } catch {
            // A part of a collection would pass for the whole.
            _ = try? await target?.ask("DEL", key: key)
            throw error
        }
    }

    private mutating func copyString() async throws -> Bool {
        bytes = Int(try await source.ask("STRLEN", key: key).int ?? 0)
        guard bytes <= CacheLimits.valueBytes else {
            throw ImportRefusal(reason: "a value may have \(CacheLimits.valueBytes >> 20) MiB")
        }
        guard let target else { return true }
        let found = try await source.send([words("GET"), words("PTTL")])
        guard let value = found[0].words.first, let left = found[1].int, left == -1 || left > 0 else { return false }
        try await target.send([words("SET") + [value] + ImportLink.words(left > 0 ? "PX \(left)" : "")])
        return true
    }

    private mutating func copyMembers(_ kind: Kind) async throws {
        var cursor: String? = "0"
        while let place = cursor {
            let page: RedisWords
            if kind.read == "LRANGE", let first = Int(place) {
                page = try await source.ask(kind.read, key: key, then: "\(first) \(first + Self.pageMembers - 1)").words
                cursor = page.count < Self.pageMembers ? nil : String(first + page.count)
            } else {
                (page, cursor) = try await source.scan(kind.read, key: key, from: place, count: Self.pageMembers)
            }
            var commands: [RedisWords] = []
            var room = 0
            for start in stride(from: 0, to: page.count, by: kind.width) {
                let member = Array(page[start...].prefix(kind.width))
                let length = try admit(member, copies: kind.add == "ZADD" ? 2 : 1) + 128
                if length > room {
                    commands.append(words(kind.add))
                    room = Self.commandBytes
                }
                room -= length
                commands[commands.count - 1] += kind.add == "ZADD" ? member.reversed() : member
            }
            try await target?.send(commands)
        }
    }

    private mutating func copyEntries(through last: String) async throws {
        var copied = "0-0"
        while true {
            // Redis before 6.2 cannot leave the first id out.
            let page = try await source.ask("XRANGE", key: key, then: "\(copied) + COUNT \(Self.pageMembers)")
            let entries = (page.elements ?? []).map(\.words).filter { $0.first != Array(copied.utf8) }
            guard let newest = entries.last?.first else { break }
            for entry in entries { _ = try admit(entry, copies: 1) }
            try await target?.send(entries.map { words("XADD") + $0 })
            copied = String(decoding: newest, as: UTF8.self)
        }
        // The ids of removed entries must not come again.
        if copied != last {
            try await target?.send([words("XADD", then: "\(last) gone 1"), words("XDEL", then: last)])
        }
    }

    /// Compares the sizes and sets the time to live.
    private func finish(_ kind: Kind) async throws -> Bool {
        guard let target else { return true }
        let found = try await source.send([words(kind.count), words("PTTL")])
        let left = found[1].int ?? -1
        let copied = try await target.send(
            [words(kind.count)] + (left == -1 ? [] : [words("PEXPIRE", then: "\(left)")])
        )
        guard left == -2 || copied[0] == found[0] else {
            throw ImportRefusal(reason: "it has changed while it was copied, so stop its writers")
        }
        return left != -2
    }

    /// Returns the member's length.
    private mutating func admit(_ member: RedisWords, copies: Int) throws -> Int {
        let limits = CollectionLimits()
        let length = member.reduce(0) { $0 + $1.count }
        bytes += (length + 10) * copies
        guard length <= limits.memberBytes, bytes <= limits.collectionBytes else {
            throw ImportRefusal(
                reason:
                    "a member may have \(limits.memberBytes >> 20) MiB, "
                    + "and a collection \(limits.collectionBytes >> 20) MiB"
            )
        }
        return length
    }

    private func words(_ command: String, then rest: String = "") -> RedisWords {
        ImportLink.words(command, key: key, then: rest)
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCatalogue
import SynclinePrimitives
import SynclineRESP
import SynclineServices

/// The commands that concern all keys, or how they are kept.
extension CacheCommandParser {
    func node() throws(RedisError) -> ParsedCacheCommand {
        switch id {
        case .scan: return try scan()
        case .keys: return .init(.keys(try pattern(1), in: database), .plain)
        case .dbsize: return .init(.count(database), .plain)
        case .randomKey: return .init(.randomKey(database), .oneKey)
        case .wait:
            _ = try integer(1)
            guard let timeout = try? integer(2) else { throw .other("ERR timeout is not an integer or out of range") }
            guard timeout >= 0 else { throw .other("ERR timeout is negative") }
            return .init(.replicate(database), .plain)
        case .flushAll, .flushDB:
            guard arguments.count == 1 || arguments.count == 2 && (equals(1, "ASYNC") || equals(1, "SYNC")) else {
                throw .syntax
            }
            return .init(id == .flushAll ? .removeAll : .clear(DatabaseSet(only: database)), .plain)
        default: throw .other("ERR '\(name)' cannot be answered here")
        }
    }

    /// Parses MEMORY and OBJECT.
    func introspection() throws(RedisError) -> ParsedCacheCommand {
        let (word, known) = (text(1).uppercased(), id == .memory ? ["USAGE"] : ["ENCODING", "REFCOUNT"])
        guard known.contains(word) else {
            throw .other(
                "ERR unknown subcommand '\(text(1))' of \(name.uppercased()); it has \(known.joined(separator: ", "))"
            )
        }
        guard arguments.count == 3 || id == .memory && arguments.count > 3 else {
            throw .arity("\(name)|\(word.lowercased())")
        }
        if arguments.count > 3 {
            guard arguments.count == 5, equals(3, "SAMPLES"), try integer(4) >= 0 else { throw .syntax }
        }
        let key = try key(2)
        return .init(
            .read(key),
            id == .memory ? .usage(keyBytes: key.bytes.count) : word == "ENCODING" ? .encoding : .references
        )
    }

    /// Parses `SCAN cursor [MATCH pattern] [COUNT n] [TYPE type]`.
    private func scan() throws(RedisError) -> ParsedCacheCommand {
        guard let cursor = unsigned(1) else { throw .cursor }
        var scan = CacheScan(cursor: cursor, in: database)
        var place = 2
        while place < arguments.count {
            guard place + 1 < arguments.count else { throw .syntax }
            if equals(place, "MATCH") {
                scan.pattern = try pattern(place + 1)
            } else if equals(place, "COUNT") {
                let count = try integer(place + 1)
                guard count > 0 else { throw .syntax }
                scan.count = min(Int(clamping: count), CacheScan.maxCount)
            } else if equals(place, "TYPE") {
                scan.type = KeyType.allCases.first { $0.word == text(place + 1).lowercased() }
                scan.isNothing = scan.type == nil
            } else {
                throw .syntax
            }
            place += 2
        }
        return .init(.scan(scan), .plain)
    }

    /// The length is bounded because each key is matched against the whole pattern.
    private func pattern(_ index: Int) throws(RedisError) -> KeyPattern {
        guard arguments[index].count <= 2 * CacheLimits.keyBytes else {
            throw .other("ERR a pattern has at most \(2 * CacheLimits.keyBytes) bytes")
        }
        return KeyPattern(bytes(index))
    }

    func equals(_ index: Int, _ word: StaticString) -> Bool { Argument.equals(arguments[index], word) }

    private func unsigned(_ index: Int) -> UInt64? {
        let bytes = arguments[index]
        guard bytes.count <= 20, bytes.allSatisfy({ $0 >= 0x30 && $0 <= 0x39 }) else { return nil }
        return UInt64(String(decoding: bytes, as: UTF8.self))
    }
}

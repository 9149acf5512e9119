// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCatalogue
import SynclinePrimitives
import SynclineRESP
import SynclineServices

/// The commands that are small transactions, or run scripts.
extension CacheCommandParser {
    /// Parses a command that a script calls.
    static func parse(
        _ id: CommandID,
        _ words: [[UInt8]],
        clock: @escaping @Sendable () -> Int64,
        database: CacheDatabase
    ) throws(RedisError) -> ParsedCacheCommand {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(words.reduce(0) { $0 + $1.count })
        let slots = words.map { word in
            defer { bytes += word }
            return RESPCommand.Slot(offset: bytes.count, count: word.count)
        }
        return try bytes.withUnsafeBytes { bytes in
            Result { () throws(RedisError) in
                try Self(id: id, arguments: RESPArguments(bytes: bytes, slots: slots), clock: clock, database: database)
                    .call()
            }
        }.get()
    }

    static func database(_ index: [UInt8]) throws(RedisError) -> CacheDatabase {
        guard let number = StrictInteger.parse(index) else { throw .notInteger }
        guard let database = CacheDatabase(number) else { throw .other("ERR DB index is out of range") }
        return database
    }

    /// Parses RENAME, RENAMENX, MOVE and `COPY source destination [DB index] [REPLACE]`.
    func move() throws(RedisError) -> ParsedCacheCommand {
        var replaces = id == .rename
        var destination = id == .move ? try Self.database(bytes(2)) : database
        var place = 3
        while place < arguments.count {
            if Argument.equals(arguments[place], "REPLACE") {
                replaces = true
            } else if Argument.equals(arguments[place], "DB"), place + 1 < arguments.count {
                place += 1
                destination = try Self.database(bytes(place))
            } else {
                throw .syntax
            }
            place += 1
        }
        let (source, target) = (try key(1), CacheKey(try key(id == .move ? 1 : 2).name, in: destination))
        guard id == .rename || id == .renamenx || source != target else {
            throw .other("ERR source and destination objects are the same")
        }
        let move = CacheMove(source: source, target: target, keepsSource: id == .copy, replacesTarget: replaces)
        return .init(.move(move), id == .rename ? .ok : .isDone)
    }

    /// Parses `EVAL script numkeys [key …] [arg …]` and its kin.
    func script() throws(RedisError) -> ParsedCacheCommand {
        let isDigest = id == .evalSHA || id == .evalSHAReadOnly
        guard !isDigest || arguments[1].count == 40 else { throw .other(ScriptStore.Refusal.noScript.line) }
        let count = try integer(2)
        guard count <= arguments.count - 3 else {
            throw .other("ERR Number of keys can't be greater than number of args")
        }
        guard count >= 0 else { throw .other("ERR Number of keys can't be negative") }
        var call = ScriptCall(
            body: isDigest ? .digest(Self.digest(arguments[1])) : .source(bytes(1)),
            keys: (3..<3 + Int(count)).map(bytes),
            arguments: (3 + Int(count)..<arguments.count).map(bytes),
            isReadOnly: id == .evalReadOnly || id == .evalSHAReadOnly
        )
        call.database = database
        return .init(.script(call), .plain)
    }

    static func digest(_ bytes: UnsafeRawBufferPointer) -> String {
        String(unsafeUninitializedCapacity: bytes.count) { text in
            for place in 0..<bytes.count { text[place] = bytes[place] | (bytes[place] &- 0x41 < 26 ? 0x20 : 0) }
            return bytes.count
        }
    }
}

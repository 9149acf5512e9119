// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclineRESP

/// Reads all of one key, at either side.
struct KeyReader {
    /// The key is a large collection, which may not be read yet.
    struct TooLarge: Error {}

    let key: [UInt8]
    let link: ImportLink
    let isOriginal: Bool
    let takesLarge: Bool
    /// Whether a collection must keep its size meanwhile, since one that changes may be read with gaps.
    var needsRest = false
    var pageMembers = 512

    /// Returns nil if the key does not exist, and throws a refusal if Syncline could not hold it.
    func read() async throws -> KeyContent? {
        guard key.count <= CacheLimits.keyBytes else {
            throw ImportRefusal(reason: "a key may have \(CacheLimits.keyBytes) bytes")
        }
        let name = try await link.ask("TYPE", key: key).string ?? "none"
        guard name != "none" else { return nil }
        guard name != "string" else { return try await readString() }
        guard let type = CollectionType.allCases.first(where: { KeyType($0).word == name }) else {
            throw ImportRefusal(reason: "Syncline has no type \(name)")
        }
        var collection = try await readMembers(of: type)
        let found = try await link.send([RedisWords(type.commands.count, key: key), RedisWords("PTTL", key: key)])
        guard found[1].int != -2, collection.count > 0 || type == .stream else { return nil }
        guard found[0].int == Int64(collection.count) || !needsRest else {
            throw ImportRefusal(reason: "it has changed while it was read, so stop its writers")
        }
        let groups = type == .stream ? try await readGroups(of: &collection) : StreamGroups()
        var content = content(.collection(collection), life: found[1])
        content?.groups = groups
        if content?.isLarge == true, !takesLarge { throw TooLarge() }
        return content
    }

    private func content(_ value: KeyContent.Value, life: RESPValue) -> KeyContent? {
        life.int == -2 ? nil : KeyContent(value: value, life: life.int == -1 ? nil : life.int)
    }

    private func readString() async throws -> KeyContent? {
        if isOriginal, try await link.ask("STRLEN", key: key).int ?? 0 > CacheLimits.valueBytes {
            throw ImportRefusal(reason: "a value may have \(CacheLimits.valueBytes >> 20) MiB")
        }
        let found = try await link.send([RedisWords("GET", key: key), RedisWords("PTTL", key: key)])
        return found[0].words.first.flatMap { content(.string($0), life: found[1]) }
    }

    private func readMembers(of type: CollectionType) async throws -> CollectionValue {
        var collection = CollectionValue(type)
        var cursor: String? = "0"
        var count = pageMembers
        while let place = cursor {
            do {
                cursor = try await readPage(from: place, count: count, into: &collection)
            } catch let refusal as ImportRefusal where ["ERR", "LIMIT"].contains(refusal.code) && count > 1 {
                // Syncline limits the bytes of an answer.
                count /= 2
            }
            if collection.isLarge, !takesLarge { throw TooLarge() }
        }
        return collection
    }

    /// Returns where the next page begins, or nil after the last.
    private func readPage(from place: String, count: Int, into collection: inout CollectionValue) async throws
        -> String?
    {
        let command = collection.type.commands.read
        switch collection.type {
        case .hash, .set, .sortedSet:
            let page = try await link.scan(command, key: key, from: place, count: count)
            try collection.add(words: page.words)
            return page.next
        case .list:
            let page = try await link.ask(command, key: key, then: "\(place) \(collection.count + count - 1)").words
            try collection.add(words: page)
            return page.count < count ? nil : String(collection.count)
        case .stream:
            let entries = try await link.ask(command, key: key, then: "\(place) + COUNT \(count)").elements ?? []
            for entry in entries { try collection.add(words: entry.words) }
            return entries.count < count ? nil : try StreamID(word: entries.last?.words.first).next?.description
        }
    }

    /// Also gives the stream its last id.
    private func readGroups(of entries: inout CollectionValue) async throws -> StreamGroups {
        let stream: RESPValue
        do { stream = try await link.ask("XINFO STREAM", key: key) } catch let refusal as ImportRefusal
            where ["UNSUPPORTED", "UPGRADEFIRST"].contains(refusal.code)
        {
            return StreamGroups()
        }
        // Without a group, a stream exists in Syncline only once it has had an entry.
        let last = try StreamID(word: stream["last-generated-id"]?.words.first)
        entries.apply(.lastID(max(last, StreamID(time: 0, sequence: 1))))
        return try await StreamGroups(of: key, described: stream, having: entries, over: link)
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives
import SynclineRESP

/// The consumer groups of a stream, which are read and built by the commands that all versions of Redis have for that.
struct StreamGroups {
    private struct Pending: Equatable {
        let id: StreamID
        let consumer: [UInt8]
        let deliveries: Int64
    }

    private struct Group: Equatable {
        let name: [UInt8]
        let lastDelivered: StreamID
        var consumers: RedisWords = []
        var pending: [Pending] = []
    }

    private static let pageEntries = 4_096

    private var groups: [Group] = []
    /// What differs between two equal streams: each group's count of read entries and its idle times, and the counts.
    private var entriesRead: [Int64?] = []
    private var idleTimes: [[Int64]] = []
    private var lastIDWords: RedisWords = []

    var isEmpty: Bool { groups.isEmpty }
    var pendingCount: Int { groups.reduce(0) { $0 + $1.pending.count } }

    /// About what they take in the store, where a pending entry has two records.
    var bytes: Int {
        groups.reduce(0) { sum, group in
            group.pending.reduce(sum) { $0 + 2 * (28 + group.name.count + $1.consumer.count) }
        }
    }

    init() {}

    /// A pending entry that the stream no longer has is left out, as a claim would drop it.
    /// - Parameter stream: The answer to `XINFO STREAM`.
    init(of key: [UInt8], described stream: RESPValue, having entries: CollectionValue, over link: ImportLink)
        async throws
    {
        guard stream["groups"]?.int ?? 0 > 0 else { return }
        lastIDWords = stream["last-generated-id"]?.words ?? []
        if let added = stream["entries-added"]?.int, let deleted = stream["max-deleted-entry-id"]?.string {
            lastIDWords += RedisWords("ENTRIESADDED \(max(added, Int64(entries.count))) MAXDELETEDID \(deleted)")
        }
        for found in try await link.ask("XINFO GROUPS", key: key).elements ?? [] {
            let name = found["name"]?.words.first ?? []
            var group = Group(name: name, lastDelivered: try StreamID(word: found["last-delivered-id"]?.words.first))
            let consumers = try await link.send([RedisWords("XINFO CONSUMERS", key: key) + [name]])[0].elements ?? []
            group.consumers = consumers.compactMap { $0["name"]?.words.first }
            guard (group.consumers + [name]).allSatisfy({ $0.count <= GroupAction.nameBytes }) else {
                throw ImportRefusal(reason: "a group or a consumer may have a name of \(GroupAction.nameBytes) bytes")
            }
            let pending = try await Self.readPending(of: name, in: key, over: link).filter { entries.has($0.entry.id) }
            group.pending = pending.map(\.entry)
            groups.append(group)
            entriesRead.append(found["entries-read"]?.int)
            idleTimes.append(pending.map(\.idle))
        }
    }

    /// Takes them from a stream as the store keeps it.
    /// - Parameter now: The Unix time in milliseconds.
    init(storedIn stream: CollectionValue, now: UInt64) {
        guard stream.type == .stream,
            case .report(let report) = stream.answer(to: .describe(StreamQuestion(.consumers, count: stream.itemCount)))
        else { return }
        lastIDWords = RedisWords("\(report.lastID) ENTRIESADDED \(report.added) MAXDELETEDID \(report.maxDeleted)")
        for found in report.groups {
            var group = Group(name: found.name, lastDelivered: found.position.id ?? report.lastID)
            group.consumers = found.consumers.map(\.name)
            var idle: [Int64] = []
            found.pending.forEach { name, record in
                let id = StreamID(bytes: name)
                guard stream.has(id) else { return }
                let entry = PendingEntry(record: record)
                group.pending.append(Pending(id: id, consumer: entry.consumer, deliveries: Int64(entry.deliveries)))
                idle.append(Int64(clamping: now - min(now, entry.deliveredAt)))
            }
            groups.append(group)
            entriesRead.append(found.position.entriesRead.map(Int64.init))
            idleTimes.append(idle)
        }
    }

    private static func readPending(of group: [UInt8], in key: [UInt8], over link: ImportLink) async throws
        -> [(entry: Pending, idle: Int64)]
    {
        var found: [(entry: Pending, idle: Int64)] = []
        var next: StreamID? = .zero
        while let first = next {
            let question = RedisWords("XPENDING", key: key) + [group] + RedisWords("\(first) + \(pageEntries)")
            let page = try await link.send([question])[0].elements ?? []
            for case let row? in page.map(\.elements) where row.count == 4 {
                let id = try StreamID(word: row[0].words.first)
                let entry = Pending(id: id, consumer: row[1].words.first ?? [], deliveries: row[3].int ?? 1)
                found.append((entry, row[2].int ?? 0))
            }
            next = page.count < pageEntries ? nil : found.last?.entry.id.next
        }
        return found
    }

    func matches(_ other: StreamGroups) -> Bool { groups == other.groups }

    /// Returns the commands that build them on a stream that has its entries, in batches to send at once.
    func batches(building key: [UInt8]) -> [[RedisWords]] {
        guard !isEmpty else { return [] }
        var commands: [RedisWords] = []
        for (place, group) in groups.enumerated() {
            let position = "\(group.lastDelivered) MKSTREAM ENTRIESREAD \(entriesRead[place] ?? -1)"
            commands.append(RedisWords("XGROUP CREATE", key: key) + [group.name] + RedisWords(position))
            commands += group.consumers.map { RedisWords("XGROUP CREATECONSUMER", key: key) + [group.name, $0] }
            commands += zip(group.pending, idleTimes[place]).map { entry, idle in
                RedisWords("XCLAIM", key: key) + [group.name, entry.consumer]
                    + RedisWords("0 \(entry.id) IDLE \(idle) RETRYCOUNT \(entry.deliveries) FORCE JUSTID")
            }
        }
        commands.append(RedisWords("XSETID", key: key) + lastIDWords)
        return stride(from: 0, to: commands.count, by: Self.pageEntries).map {
            Array(commands[$0...].prefix(Self.pageEntries))
        }
    }
}

extension CollectionValue {
    fileprivate func has(_ id: StreamID) -> Bool {
        CollectionOperation(.stream, .lengths(of: [id.bytes])).evaluate(on: self).answer != .counts([-1])
    }
}

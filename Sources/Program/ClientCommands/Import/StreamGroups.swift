// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives
import SynclineRESP

/// The consumer groups of a stream, which are read and built by the commands that all versions of Redis have for that.
struct StreamGroups {
    struct Pending {
        let id: StreamID
        let consumer: [UInt8]
        let deliveries: Int64
        let idle: Int64
    }

    struct Group {
        let name: [UInt8]
        var lastDelivered: StreamID
        /// The count from which its lag follows, or nil if the server does not know it.
        var entriesRead: Int64?
        var consumers: RedisWords = []
        var pending: [Pending] = []
    }

    /// What the stream remembers of the entries that it has had. Redis 6 counts none.
    struct History: Equatable {
        let added: Int64
        let maxDeleted: StreamID
    }

    private static let pageEntries = 4_096

    var groups: [Group] = []
    var lastID = StreamID.zero
    var history: History?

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
        lastID = try StreamID(word: stream["last-generated-id"]?.words.first)
        if let added = stream["entries-added"]?.int, let deleted = stream["max-deleted-entry-id"]?.words.first {
            history = History(added: max(added, Int64(entries.count)), maxDeleted: try StreamID(word: deleted))
        }
        for found in try await link.ask("XINFO GROUPS", key: key).elements ?? [] {
            let name = found["name"]?.words.first ?? []
            var group = Group(name: name, lastDelivered: try StreamID(word: found["last-delivered-id"]?.words.first))
            let consumers = try await link.send([RedisWords("XINFO CONSUMERS", key: key) + [name]])[0].elements ?? []
            group.consumers = consumers.compactMap { $0["name"]?.words.first }
            guard (group.consumers + [name]).allSatisfy({ $0.count <= GroupAction.nameBytes }) else {
                throw ImportRefusal(reason: "a group or a consumer may have a name of \(GroupAction.nameBytes) bytes")
            }
            group.pending = try await Self.readPending(of: name, in: key, over: link).filter { entries.has($0.id) }
            group.entriesRead = possible(found["entries-read"]?.int)
            groups.append(group)
        }
    }

    /// Takes them from a stream as the store keeps it.
    /// - Parameter now: The Unix time in milliseconds.
    init(storedIn stream: CollectionValue, now: UInt64) {
        guard stream.type == .stream,
            case .report(let report) = stream.answer(to: .describe(StreamQuestion(.consumers, count: stream.itemCount)))
        else { return }
        lastID = report.lastID
        history = History(added: Int64(report.added), maxDeleted: report.maxDeleted)
        for found in report.groups {
            var group = Group(name: found.name, lastDelivered: found.position.id ?? report.lastID)
            group.entriesRead = possible(found.position.entriesRead.map(Int64.init))
            group.consumers = found.consumers.map(\.name)
            found.pending.forEach { name, record in
                let id = StreamID(bytes: name)
                guard stream.has(id) else { return }
                let entry = PendingEntry(record: record)
                let idle = Int64(clamping: now - min(now, entry.deliveredAt))
                group.pending.append(
                    Pending(id: id, consumer: entry.consumer, deliveries: Int64(entry.deliveries), idle: idle)
                )
            }
            groups.append(group)
        }
    }

    /// Some servers take a count of read entries above that of the added ones, and others lower it.
    private func possible(_ entriesRead: Int64?) -> Int64? { entriesRead.map { min($0, history?.added ?? $0) } }

    private static func readPending(of group: [UInt8], in key: [UInt8], over link: ImportLink) async throws -> [Pending]
    {
        var found: [Pending] = []
        var next: StreamID? = .zero
        while let first = next {
            let question = RedisWords("XPENDING", key: key) + [group] + RedisWords("\(first) + \(pageEntries)")
            let page = try await link.send([question])[0].elements ?? []
            for case let row? in page.map(\.elements) where row.count == 4 {
                let id = try StreamID(word: row[0].words.first)
                let consumer = row[1].words.first ?? []
                found.append(Pending(id: id, consumer: consumer, deliveries: row[3].int ?? 1, idle: row[2].int ?? 0))
            }
            next = page.count < pageEntries ? nil : found.last?.id.next
        }
        return found
    }

    /// Leaves out the idle times, which run on, and what the original does not tell.
    func matches(_ original: StreamGroups) -> Bool {
        lastID == original.lastID && history == original.history ?? history
            && groups.elementsEqual(original.groups) { own, other in
                own.name == other.name && own.lastDelivered == other.lastDelivered && own.consumers == other.consumers
                    && own.entriesRead == other.entriesRead ?? own.entriesRead
                    && own.pending.elementsEqual(other.pending) {
                        ($0.id, $0.consumer, $0.deliveries) == ($1.id, $1.consumer, $1.deliveries)
                    }
            }
    }

    /// Returns the commands that build them on a stream that has its entries, in batches to send at once.
    func batches(building key: [UInt8]) -> [[RedisWords]] {
        guard !isEmpty else { return [] }
        var commands = groups.map { RedisWords("XGROUP CREATE", key: key) + [$0.name] + RedisWords("0 MKSTREAM") }
        let counts = history.map { "ENTRIESADDED \($0.added) MAXDELETEDID \($0.maxDeleted)" } ?? ""
        commands.append(RedisWords("XSETID", key: key, then: "\(lastID) \(counts)"))
        for group in groups {
            // Redis 8 lowers the count to that of the added entries, so the stream must have its own by now.
            let position = "\(group.lastDelivered) ENTRIESREAD \(group.entriesRead ?? -1)"
            commands.append(RedisWords("XGROUP SETID", key: key) + [group.name] + RedisWords(position))
            commands += group.consumers.map { RedisWords("XGROUP CREATECONSUMER", key: key) + [group.name, $0] }
            commands += group.pending.map { entry in
                RedisWords("XCLAIM", key: key) + [group.name, entry.consumer]
                    + RedisWords("0 \(entry.id) IDLE \(entry.idle) RETRYCOUNT \(entry.deliveries) FORCE JUSTID")
            }
        }
        return stride(from: 0, to: commands.count, by: Self.pageEntries).map {
            Array(commands[$0...].prefix(Self.pageEntries))
        }
    }
}

extension CollectionValue {
    func has(_ id: StreamID) -> Bool {
        CollectionOperation(.stream, .lengths(of: [id.bytes])).evaluate(on: self).answer != .counts([-1])
    }
}

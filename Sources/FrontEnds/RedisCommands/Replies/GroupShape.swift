// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

/// The form that Redis gives to an answer about consumer groups, and the names that its errors have.
package struct GroupShape: Sendable, Equatable {
    enum Form: Sendable, Equatable {
        case change, deliveries
        case claims(areIDs: Bool)
        case summary, pending
        // Of XINFO.
        case stream, everything, groups, consumers
    }

    let form: Form
    let keys: [[UInt8]]
    let group: [UInt8]
    /// The wall time, from which idle times count.
    let now: UInt64

    /// - Parameter place: That of the key which has refused.
    func error(_ refusal: CollectionRefusal, at place: Int) -> RedisError {
        let key = Self.quoted(keys[place])
        let group = Self.quoted(group)
        switch (refusal, form) {
        case (.noKey, .change):
            return RedisError(
                "The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the "
                    + "MKSTREAM option to create an empty stream automatically."
            )
        case (.noGroup, .change), (.noGroup, .consumers):
            return RedisError("No such consumer group '\(group)' for key name '\(key)'", code: "NOGROUP")
        case (.noGroup, _), (.noKey, .deliveries), (.noKey, .claims), (.noKey, .summary), (.noKey, .pending):
            let ending = form == .deliveries ? " in XREADGROUP with GROUP option" : ""
            return RedisError("No such key '\(key)' or consumer group '\(group)'\(ending)", code: "NOGROUP")
        default: return RedisError(refusal)
        }
    }

    /// An error is one line.
    private static func quoted(_ name: [UInt8]) -> String {
        String(decoding: name.map { $0 == 10 || $0 == 13 ? 32 : $0 }, as: UTF8.self)
    }

    func write(_ answers: [CollectionAnswer], into sink: inout some ReplySink) {
        let part: MemberShape.Part = form == .claims(areIDs: true) ? .id : form == .pending ? .pending(at: now) : .entry
        switch answers.last ?? .nothing {
        case _ where form == .deliveries: sink.write(streams: answers, keys: keys, showsEmpty: true)
        case .members(let entries): sink.write(entries, as: .array(part))
        case .claimed(let entries, let next, let deleted):
            sink.array(3)
            sink.write(next)
            sink.write(entries, as: .array(part))
            sink.array(deleted.count)
            for id in deleted { sink.write(id) }
        case .report(let report): write(report, into: &sink)
        case let answer: MemberShape.one(.name).write([answer], keys: [], into: &sink)
        }
    }

    private func write(_ report: StreamReport, into sink: inout some ReplySink) {
        switch form {
        case .summary: sink.write(summary: report.groups[0])
        case .groups:
            sink.array(report.groups.count)
            for group in report.groups {
                sink.map(6)
                sink.field("name") { $0.bulk(group.name) }
                sink.field("consumers", group.consumerCount)
                sink.field("pending", group.pendingCount)
                sink.write(progressOf: group)
            }
        case .consumers:
            sink.array(report.groups[0].consumers.count)
            for consumer in report.groups[0].consumers {
                sink.map(4)
                sink.field("name") { $0.bulk(consumer.name) }
                sink.field("pending", consumer.pendingCount)
                sink.field("idle", Int(clamping: now - min(now, consumer.seenAt)))
                sink.field("inactive", consumer.activeAt.map { Int(clamping: now - min(now, $0)) } ?? -1)
            }
        default: sink.write(report, isFull: form == .everything)
        }
    }
}

extension ReplySink {
    mutating func write(_ id: StreamID) { write(text: id.description) }

    /// Writes a pending entry as XPENDING does at that time, or without a time as XINFO does.
    mutating func write(pending record: Bytes, id: Bytes, at now: UInt64?, showsConsumer: Bool) {
        let entry = PendingEntry(record: record)
        array(showsConsumer ? 4 : 3)
        write(StreamID(bytes: id))
        if showsConsumer { bulk(entry.consumer) }
        integer(Int(clamping: now.map { $0 - min($0, entry.deliveredAt) } ?? entry.deliveredAt))
        integer(entry.deliveries)
    }

    fileprivate mutating func field(_ name: String, _ value: (inout Self) -> Void) {
        write(text: name)
        value(&self)
    }

    fileprivate mutating func field(_ name: String, _ number: Int?) {
        field(name) { if let number { $0.integer(number) } else { $0.null() } }
    }

    fileprivate mutating func write(summary group: StreamReport.Group) {
        array(4)
        integer(group.pendingCount)
        guard group.pendingEnds.count == 2 else {
            null()
            null()
            return nullArray()
        }
        for id in group.pendingEnds { write(id) }
        let busy = group.consumers.filter { $0.pendingCount > 0 }
        array(busy.count)
        for consumer in busy {
            array(2)
            bulk(consumer.name)
            write(text: String(consumer.pendingCount))
        }
    }

    fileprivate mutating func write(progressOf group: StreamReport.Group) {
        field("last-delivered-id") { $0.write(group.position.id ?? .zero) }
        field("entries-read", group.position.entriesRead)
        field("lag", group.lag)
    }

    fileprivate mutating func write(_ report: StreamReport, isFull: Bool) {
        // There is no radix tree, so these are about the figures that Redis would have.
        let nodes = (report.length + 99) / 100
        map(isFull ? 9 : 10)
        field("length", report.length)
        field("radix-tree-keys", nodes)
        field("radix-tree-nodes", nodes + 1)
        field("last-generated-id") { $0.write(report.lastID) }
        field("max-deleted-entry-id") { $0.write(report.maxDeleted) }
        field("entries-added", report.added)
        field("recorded-first-entry-id") { $0.write(report.firstID) }
        guard isFull else {
            var ends = report.entries
            field("groups", report.groupCount)
            field("first-entry") { $0.write(ends.takeFirst(1, maxBytes: .max), as: .one(.entry)) }
            return field("last-entry") { $0.write(ends, as: .one(.entry)) }
        }
        field("entries") { $0.write(report.entries, as: .array(.entry)) }
        field("groups") { $0.array(report.groups.count) }
        for group in report.groups { write(full: group) }
    }

    private mutating func write(full group: StreamReport.Group) {
        map(7)
        field("name") { $0.bulk(group.name) }
        write(progressOf: group)
        field("pel-count", group.pendingCount)
        field("pending") { $0.write(group.pending, as: .array(.pending(at: nil))) }
        field("consumers") { $0.array(group.consumers.count) }
        for consumer in group.consumers {
            map(5)
            field("name") { $0.bulk(consumer.name) }
            field("seen-time", Int(clamping: consumer.seenAt))
            field("active-time", consumer.activeAt.map(Int.init(clamping:)) ?? -1)
            field("pel-count", consumer.pendingCount)
            field("pending") { $0.write(consumer.pending, as: .array(.ownPending)) }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// How much a `StreamReport` is to tell.
package struct StreamQuestion: Sendable, Equatable {
    package enum Depth: UInt8, ByteCodable, Sendable { case stream, groups, consumers }

    let depth: Depth
    /// The only group to tell of, which must exist.
    let group: [UInt8]?
    /// The most entries of each list. The report on a stream alone has its first and its last entry.
    let count: Int

    package init(_ depth: Depth, of group: [UInt8]? = nil, count: Int = 0) {
        self.depth = depth
        self.group = group
        self.count = count
    }
}

/// What `XINFO` and the summary of `XPENDING` show. The value of a pending member is a `PendingEntry`.
package struct StreamReport: Sendable, Equatable {
    package struct Group: Sendable, Equatable {
        package var name: [UInt8]
        package var position: GroupPosition
        package var lag: Int?
        package var pendingCount: Int
        /// The lowest and the highest pending id, if there are any.
        package var pendingEnds: [StreamID] = []
        package var pending = Members.empty
        package var consumerCount: Int
        package var consumers: [Consumer] = []
    }

    package struct Consumer: Sendable, Equatable {
        package var name: [UInt8]
        package var seenAt: UInt64
        package var activeAt: UInt64?
        package var pendingCount: Int
        package var pending: Members
    }

    package var length: Int
    package var added: Int
    package var firstID: StreamID
    package var lastID: StreamID
    package var maxDeleted: StreamID
    package var groupCount: Int
    package var entries = Members.empty
    package var groups: [Group] = []

    var bytes: Int {
        groups.reduce(entries.bytes) { sum, group in
            group.consumers.reduce(sum + 64 + group.name.count + group.pending.bytes) {
                $0 + 32 + $1.name.count + $1.pending.bytes
            }
        }
    }
}

extension Evaluation {
    func describe(_ question: StreamQuestion) throws(CollectionRefusal) -> CollectionAnswer {
        guard value.exists else { throw .noKey }
        let progress = StreamProgress(of: value)
        var report = StreamReport(
            length: value.count,
            added: progress.added,
            firstID: progress.firstID,
            lastID: value.lastID,
            maxDeleted: progress.counts.maxDeleted,
            groupCount: value.records.ranks(under: .groups).count
        )
        let first = min(value.count, question.depth == .stream ? 1 : question.count)
        report.entries = Members(layout: .timed, items: value.items[0..<first])
        guard question.depth != .stream else {
            report.entries.append(Members(layout: .timed, items: value.items[value.count - first..<value.count]))
            return .report(report)
        }
        for name in question.group.map({ [$0] }) ?? value.records.names(under: .groups).map(\.name) {
            report.groups.append(try describe(group: name, question, progress))
        }
        return .report(report)
    }

    private func describe(group name: [UInt8], _ question: StreamQuestion, _ progress: StreamProgress)
        throws(CollectionRefusal) -> StreamReport.Group
    {
        let records = value.records
        guard let position: GroupPosition = records.record(at: .groups[name]) else { throw .noGroup }
        let pending = records.ranks(under: .pending[name])
        var group = StreamReport.Group(
            name: name,
            position: position,
            lag: progress.lag(of: position),
            pendingCount: pending.count,
            consumerCount: records.ranks(under: .consumers[name]).count
        )
        guard question.depth == .consumers else { return group }
        for case let rank? in [pending.first, pending.last] {
            let id = records.withItem(at: rank) { StreamID(bytes: Bytes(rebasing: $0.dropFirst(3 + name.count))) }
            group.pendingEnds.append(id)
        }
        var filter = PendingFilter(count: question.count)
        group.pending = self.pending(in: name, filter)
        group.consumers = records.names(under: .consumers[name]).map { consumer in
            filter.consumer = consumer.name
            let times = consumer.value.withUnsafeBytes(ConsumerTimes.init(record:))
            return StreamReport.Consumer(
                name: consumer.name,
                seenAt: times.seenAt,
                activeAt: times.activeAt,
                pendingCount: records.ranks(under: .owned[name][consumer.name]).count,
                pending: self.pending(in: name, filter)
            )
        }
        return group
    }

    func pending(in group: [UInt8], _ filter: PendingFilter) -> Members {
        guard filter.count > 0 else { return .empty }
        let records = value.records
        var found = TreeBuilder()
        var left = filter.count
        records.visitIDs(under: filter.consumer.map { .owned[group][$0] } ?? .pending[group], from: filter.first) {
            id,
            rest in
            guard id <= filter.last else { return false }
            let entry = filter.consumer == nil ? PendingEntry(record: rest) : records.record(at: .pending[group][id])
            guard let entry, entry.deliveredAt <= filter.deliveredBy else { return true }
            (id.bytes + entry.record).withUnsafeBytes { found.append($0) }
            left -= 1
            return left > 0
        }
        return Members(layout: .timed, items: found.finish())
    }
}

extension StreamQuestion: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(depth, group.map(Blob.init), count) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(reader.read(), of: reader.optionalBlob(), count: reader.read())
    }
}

extension StreamReport: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(length, added, firstID, lastID)
        writer.put(maxDeleted, groupCount, entries, groups)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(
            length: reader.read(),
            added: reader.read(),
            firstID: reader.read(),
            lastID: reader.read(),
            maxDeleted: reader.read(),
            groupCount: reader.read(),
            entries: reader.read(),
            groups: reader.elements()
        )
    }
}

extension StreamReport.Group: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(Blob(name), position, lag, pendingCount)
        writer.put(pendingEnds, pending, consumerCount, consumers)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(
            name: reader.blob(),
            position: reader.read(),
            lag: reader.read(),
            pendingCount: reader.read(),
            pendingEnds: reader.read(),
            pending: reader.read(),
            consumerCount: reader.read(),
            consumers: reader.elements()
        )
    }
}

extension StreamReport.Consumer: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(Blob(name), seenAt, pendingCount, pending) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(name: reader.blob(), seenAt: reader.read(), pendingCount: reader.read(), pending: reader.read())
        activeAt = seenAt
    }
}

/// The form of 0.14.0 has one time for each consumer. The others follow under another tag, if any differs.
extension StreamReport {
    var hasActiveTimes: Bool { groups.contains { $0.consumers.contains { $0.activeAt != $0.seenAt } } }

    func encodeActiveTimes(into writer: inout ByteWriter) {
        for consumer in groups.flatMap(\.consumers) { writer.put(consumer.activeAt) }
    }

    mutating func decodeActiveTimes(from reader: inout ByteReader) throws(DecodingError) {
        for group in groups.indices {
            for place in groups[group].consumers.indices { groups[group].consumers[place].activeAt = try reader.read() }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The beginning of an item among a stream's records. No whole key begins with another, so each can be searched for.
struct RecordKey {
    /// The key of the `StreamCounts`.
    static let counts = RecordKey(bytes: [0])
    /// With a group's name, the key of its `GroupPosition`.
    static let groups = RecordKey(bytes: [1])
    /// With the names of a group and a consumer, the key of its `ConsumerTimes`.
    static let consumers = RecordKey(bytes: [2])
    /// With a group's name and an id, the key of a `PendingEntry`.
    static let pending = RecordKey(bytes: [3])
    /// With both names and an id, a key without a value, by which a consumer's pending entries are found.
    static let owned = RecordKey(bytes: [4])

    let bytes: [UInt8]

    subscript(name: [UInt8]) -> RecordKey {
        RecordKey(bytes: bytes + [UInt8(name.count >> 8), UInt8(name.count & 0xff)] + name)
    }

    subscript(id: StreamID) -> RecordKey { RecordKey(bytes: bytes + id.bytes) }

    /// The lowest bytes that follow all keys with this beginning.
    fileprivate var end: [UInt8] {
        var end = bytes
        while end.last == .max { end.removeLast() }
        end[end.count - 1] += 1
        return end
    }
}

extension CollectionEdit {
    package var removesConsumer: Bool {
        if case .record(let key, nil) = self { key.starts(with: RecordKey.consumers.bytes) } else { false }
    }
}

/// What a stream no longer has.
struct StreamCounts: FieldList {
    static let vacant = StreamCounts()

    var removed = 0
    /// The highest id that XDEL has removed. A trim leaves no gap, so it does not count.
    var maxDeleted = StreamID.zero

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&removed)
        try coder.field(&maxDeleted)
    }
}

/// When a consumer last asked for entries, and when it last got any that it has to acknowledge.
struct ConsumerTimes {
    let seenAt: UInt64
    var activeAt: UInt64?

    var record: [UInt8] { seenAt.bigEndianBytes + (activeAt ?? 0).bigEndianBytes }
}

extension ConsumerTimes {
    /// A record from before feature level 8 has one time for both.
    init(record: Bytes) {
        let active = Bytes(rebasing: record.suffix(8)).head
        self.init(seenAt: record.head, activeAt: active == 0 ? nil : active)
    }
}

/// An entry that a consumer has been given and has not acknowledged.
package struct PendingEntry: FieldList, Sendable, Equatable {
    package static let vacant = PendingEntry(consumer: [], deliveredAt: 0, deliveries: 0)

    package var consumer: [UInt8]
    package var deliveredAt: UInt64
    package var deliveries: Int

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.bytes(&consumer, limit: GroupAction.nameBytes)
        try coder.field(&deliveredAt)
        try coder.field(&deliveries)
    }
}

extension FieldList {
    /// Reads the value of a record.
    package init(record: Bytes) {
        var reader = ByteReader(Array(record))
        self = (try? Self(decoding: &reader)) ?? .vacant
    }

    var record: [UInt8] {
        var writer = ByteWriter(capacity: 48)
        writer.put(self)
        return writer.bytes
    }
}

extension ItemTree {
    func record<Value: FieldList>(at key: RecordKey) -> Value? { find(key.bytes, Value.init(record:)) }

    /// Returns the ranks of the records that begin with the prefix.
    func ranks(under prefix: RecordKey) -> Range<Int> { rank(of: prefix.bytes)..<rank(of: prefix.end) }

    /// Shows the records that have an id behind the prefix, from the first id on.
    func visitIDs(under prefix: RecordKey, from first: StreamID = .zero, while body: (StreamID, Bytes) -> Bool) {
        self[rank(of: prefix[first].bytes)..<rank(of: prefix.end)].visit { item in
            let rest = Bytes(rebasing: item.dropFirst(prefix.bytes.count))
            return body(StreamID(bytes: rest), Bytes(rebasing: rest.dropFirst(16)))
        }
    }

    /// Returns the names behind the prefix in the order of their bytes, each with the value of its record.
    func names(under prefix: RecordKey) -> [Member] {
        var found: [Member] = []
        self[ranks(under: prefix)].forEach { item in
            let rest = item.dropFirst(prefix.bytes.count)
            let length = rest.prefix(2).reduce(0) { $0 << 8 | Int($1) }
            found.append(
                Member(name: Array(rest.dropFirst(2).prefix(length)), value: Array(rest.dropFirst(2 + length)))
            )
        }
        return found.sorted { $0.name.lexicographicallyPrecedes($1.name) }
    }
}

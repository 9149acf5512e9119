// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

extension QueueRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&name)
        lane = LaneMap.parse(name)?.lane ?? 0
        tag = Receipt.tag(of: name)
        isFIFO = LaneMap.isFIFO(name)
        try coder.field(&settings)
        try coder.field(&declared)
        try flags(&coder)
        try coder.field(&depth)
        try coder.amount(&bytes)
        try coder.amount(&readyBytes)
        try coder.amount(&held)
        try coder.amount(&heldBytes)
        try coder.amount(&listed)
        try coder.amount(&dueAt)
        try coder.amount(&dueTurn)
        try coder.field(&totals)
        try coder.field(&tenants)
        try coder.numbers(&active, limit: Int(UInt16.max))
        try coder.link(&firstInFlight)
        try coder.link(&lastInFlight)
        try coder.link(&firstDead)
        try coder.link(&lastDead)
        try coder.link(&firstWait)
        try coder.link(&lastWait)
        try coder.number(&waits)
        try coder.numbers(&dwell, limit: DecodeLimit.amount)
        try coder.require(dwell.count <= QueueLimits.dwellBuckets, "dwell")
        try coder.field(&redrive)
        try coder.field(&dedup)
        try coder.field(&producers)
    }

    private mutating func flags(_ coder: inout some FieldCoder) throws(DecodingError) {
        let bits = [isDoomed, isPublishPaused, isConsumePaused, heapPlace >= 0, isUndeclared]
        var flags: UInt8 = bits.reversed().reduce(0) { $0 << 1 | ($1 ? 1 : 0) }
        try coder.byte(&flags)
        try coder.require(flags < 32, "queue flags")
        isDoomed = flags & 1 != 0
        isPublishPaused = flags & 2 != 0
        isConsumePaused = flags & 4 != 0
        heapPlace = flags & 8 != 0 ? 0 : -1
        isUndeclared = flags & 16 != 0
    }
}

extension TenantRecord: FieldList {
    static let vacant = Self(name: "")

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&name)
        try coder.field(&deficit)
        try coder.amount(&live)
        try coder.require((0...2 * QueueLimits.tenantQuantum).contains(deficit), "deficit")
    }
}

extension RedriveJob: FieldList {
    static let vacant = Self(redrive: .vacant, examine: 0, left: 0, began: 0)

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&redrive)
        try coder.amount(&examine)
        try coder.amount(&left)
        try coder.amount(&moved)
        try coder.amount(&began)
    }
}

extension DedupWindow: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        writer.varint(UInt64(count))
        visit { entry in
            writer.put(entry)
            writer.spill()
        }
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        self.init()
        for _ in 0..<(try reader.varint()) {
            insert(try reader.read())
            reader.release()
        }
    }
}

extension DedupWindow.Entry: FieldList {
    static let vacant = Self(name: "", message: .zero, expires: 0)

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&name)
        try coder.field(&message)
        try coder.amount(&expires)
    }
}

extension ProducerTable: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        writer.put(sweepAfter, UInt64(producers.count))
        for (name, producer) in producers { writer.put(name, producer) }
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        let sweepAfter = try reader.varint()
        var producers = OrderedMap<Name, Producer>()
        for _ in 0..<(try reader.varint()) {
            let name: Name = try reader.read()
            producers[name] = try Producer(decoding: &reader)
        }
        self.init(producers: producers, sweepAfter: sweepAfter)
    }
}

extension ProducerTable.Producer: FieldList {
    static let vacant = Self(lastUsed: 0)

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&floor)
        try coder.amount(&lastUsed)
        try coder.field(&results)
        try coder.require(results.count <= QueueLimits.rememberedResults, "results")
    }
}

extension ProducerTable.Result: FieldList {
    static let vacant = Self(sequence: 0, first: .zero, count: 0, ids: [])

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&sequence)
        try coder.field(&first)
        try coder.number(&count, limit: MessageID.perEntry)
        try coder.field(&ids)
    }
}

// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

// The snapshot of the lock state. Slots and their free lists are part of it, so that a restored replica gives the same
// slots, listing order and digest as one that applied every entry.

extension LockState {
    private static var formatVersion: UInt8 { 1 }

    package func encode(into writer: inout ByteWriter) {
        writer.u8(Self.formatVersion)
        writer.u64(digest)
        writer.table(namespaces)
        writer.table(owners)
        writer.table(sessions)
        writer.table(objects)
        writer.table(details)
        writer.table(holds)
        writer.table(waits)
        writer.table(places)
    }

    /// Reads a snapshot and checks that it is a state that commands could have led to; damage throws and never traps.
    package init(decoding reader: inout ByteReader, limits: LockLimits = LockLimits()) throws(DecodingError) {
        self.init(limits: limits)
        try reader.version(Self.formatVersion, "lock snapshot")
        digest = try reader.u64()
        namespaces = try reader.table("namespaces")
        owners = try reader.table("owners")
        sessions = try reader.table("sessions")
        objects = try reader.table("objects")
        details = try reader.table("details")
        holds = try reader.table("holds")
        waits = try reader.table("waits")
        places = try reader.table("places")
        for slot in 0..<waits.end where waits.contains(slot) {
            guard sessions.contains(waits[slot].session) else { throw .invalidValue(what: "lock snapshot: wait") }
            if sessions[waits[slot].session].owner != noSlot { ownedWaits += 1 }
        }
        for slot in 0..<holds.end where holds.contains(slot) {
            guard sessions.contains(holds[slot].session), objects.contains(holds[slot].object),
                objects[holds[slot].object].detail == noSlot || details.contains(objects[holds[slot].object].detail)
            else { throw .invalidValue(what: "lock snapshot: hold") }
            if hasWaiters(holds[slot].object) { sessions[holds[slot].session].contendedHolds += 1 }
        }
        guard rebuildIndexes() else { throw .invalidValue(what: "lock snapshot: a name stands twice") }
        if let fault = inconsistency() { throw .invalidValue(what: "lock snapshot: \(fault)") }
    }
}

extension NamespaceRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&name)
        try coder.number(&sessions)
        try coder.number(&objects)
        isInUse = true
    }
}

extension OwnerRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&name)
        try coder.link(&firstSession)
    }
}

extension SessionRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&id)
        try coder.field(&label)
        try coder.link(&namespace)
        try coder.link(&owner)
        try coder.link(&nextOfOwner)
        try coder.link(&previousOfOwner)
        try coder.link(&firstHold)
        try coder.link(&firstWait)
        try coder.number(&holdCount)
        try coder.number(&waitCount)
        try coder.number(&ttlMilliseconds)
        try coder.number(&lockDelayMilliseconds)
        try coder.field(&opened)
        try coder.field(&since)
        try coder.field(&results)
    }
}

extension RememberedResults: ByteCodable {
    func encode(into writer: inout ByteWriter) { writer.put(floor, UInt64(oldest), entries) }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        let floor = try reader.varint()
        let oldest = try reader.count(limit: LockLimits.rememberedResults, "oldest result")
        let total = try reader.count(limit: LockLimits.rememberedResults, "results")
        try reader.require(oldest == 0 || oldest < total, "oldest result")
        var entries: [Entry] = []
        for _ in 0..<total { entries.append(try Entry(sequence: reader.read(), result: Result(reader.read()))) }
        self.init(entries: entries, oldest: oldest, floor: floor)
    }
}

extension RememberedResults.Entry: ByteEncodable {
    func encode(into writer: inout ByteWriter) { writer.put(sequence, result.response) }
}

extension ObjectRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&name)
        try coder.link(&namespace)
        try coder.link(&firstHold)
        try coder.link(&detail)
        try coder.number(&holdCount)
        try coder.field(&kind)
        var flags: UInt8 = (hasUpdate ? 1 : 0) | (hasExclusive ? 2 : 0)
        try coder.byte(&flags)
        try coder.require(flags < 4, "mode flags")
        hasUpdate = flags & 1 != 0
        hasExclusive = flags & 2 != 0
    }
}

extension DetailRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.link(&object)
        try coder.link(&firstPlace)
        try coder.link(&lastPlace)
        try coder.link(&lastConversion)
        try coder.number(&waiterCount)
        try coder.number(&delayMilliseconds)
        try coder.field(&delayBegan)
        try coder.number(&limit, limit: LockLimits.semaphoreLimit)
        try coder.number(&permitsInUse, limit: LockLimits.semaphoreLimit)
        try coder.bytes(&value, limit: LockLimits.valueBytes)
    }
}

extension HoldRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.link(&object)
        try coder.link(&session)
        try coder.link(&nextInObject)
        try coder.link(&previousInObject)
        try coder.link(&nextInSession)
        try coder.link(&previousInSession)
        try coder.field(&token)
        try coder.field(&since)
        try coder.number(&count)
        try coder.field(&mode)
    }
}

extension WaitRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&request)
        try coder.link(&session)
        try coder.link(&firstPlace)
        try coder.link(&nextInSession)
        try coder.link(&previousInSession)
        try coder.field(&index)
        try coder.field(&since)
        try coder.field(&priority)
        try coder.field(&milliseconds)
        try coder.field(&sequence)
        try coder.number(&permits)
        try coder.field(&kind)
        try coder.field(&isConversion)
        try coder.bytes(&value, limit: LockLimits.valueBytes)
    }
}

extension PlaceRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.link(&wait)
        try coder.link(&object)
        try coder.link(&hold)
        try coder.link(&next)
        try coder.link(&previous)
        try coder.link(&nextInWait)
        try coder.field(&mode)
        try coder.field(&isConversion)
    }
}

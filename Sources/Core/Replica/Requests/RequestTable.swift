// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The results of requests that their origins may still ask for again, so that a retry returns the first result
/// (RIFL, SOSP'15). Part of the replicated state.
///
/// An origin acknowledges answers from below, by number, and one by one above its oldest request without an answer,
/// which may wait for a lock for hours. What is acknowledged is remembered as ranges of numbers, so that a duplicate
/// that travelled slowly is told from a request that never arrived: the one is nothing to do, the other has to be done.
package struct RequestTable: Sendable {
    package enum Lookup: Equatable {
        case new
        /// Applied; its answer is still to come.
        case waiting
        case done(ShardAnswer)
        /// Acknowledged long ago: only a duplicate that travelled slowly can still ask.
        case forgotten
    }

    private enum Slot: Sendable {
        case waiting
        case done(ShardAnswer)
    }

    private struct Origin: Sendable {
        let id: UInt64
        /// All numbers below are acknowledged.
        var floor: UInt64 = 1
        var slots = OrderedMap<UInt64, Slot>()
        var acknowledged = NumberRanges()
        /// Cluster time of its latest command.
        var lastSeen: UInt64 = 0

        func hasAcknowledged(_ number: UInt64) -> Bool { number < floor || acknowledged.contains(number) }

        mutating func acknowledge(_ envelope: CommandEnvelope) {
            lastSeen = max(lastSeen, envelope.stamp)
            for number in envelope.acknowledged where number >= floor {
                slots[number] = nil
                acknowledged.insert(number)
            }
            guard envelope.acknowledgedBelow > floor else { return }
            floor = envelope.acknowledgedBelow
            slots.removePrefix(below: floor)
            acknowledged.removePrefix(below: floor)
        }
    }

    /// Results kept for one origin; a well-behaved origin acknowledges long before.
    package static let maxResultsPerOrigin = 1 << 17
    /// An origin that has sent nothing for this long (milliseconds of cluster time) and waits for nothing is forgotten.
    package static let originLifetime: UInt64 = 3_600_000

    /// Ascending by id, and looked at in place: a copy of one costs more than to find it.
    private var origins: [Origin] = []

    package init() {}

    package var resultCount: Int { origins.reduce(0) { $0 + $1.slots.count } }

    /// Of the first origin whose id is not below this one.
    private func position(of origin: UInt64) -> Int {
        partitionPoint(to: origins.count) { origins[$0].id < origin }
    }

    private func find(_ origin: UInt64) -> Int? {
        let place = position(of: origin)
        return place < origins.count && origins[place].id == origin ? place : nil
    }

    package func lookup(_ id: RequestID) -> Lookup {
        guard let place = find(id.origin) else { return .new }
        switch origins[place].slots[id.number] {
        case .waiting: return .waiting
        case .done(let response): return .done(response)
        case nil: return origins[place].hasAcknowledged(id.number) ? .forgotten : .new
        }
    }

    /// Notes what the origin has acknowledged; called for every command before it is looked up.
    package mutating func acknowledge(_ envelope: CommandEnvelope) {
        let id = envelope.request.origin
        guard id != 0 else { return }
        if let place = find(id) { return origins[place].acknowledge(envelope) }
        forgetIdleOrigins(now: envelope.stamp)
        var origin = Origin(id: id)
        origin.acknowledge(envelope)
        origins.insert(origin, at: position(of: id))
    }

    /// The command of this request was applied and its answer is still to come.
    package mutating func noteWaiting(_ id: RequestID) {
        guard let place = find(id.origin) else { return }
        origins[place].slots[id.number] = .waiting
    }

    package mutating func noteDone(_ id: RequestID, _ response: ShardAnswer) {
        guard let place = find(id.origin), !origins[place].hasAcknowledged(id.number) else { return }
        origins[place].slots[id.number] = .done(response)
        guard origins[place].slots.count > Self.maxResultsPerOrigin, let oldest = origins[place].slots.first else {
            return
        }
        origins[place].slots[oldest.key] = nil
        origins[place].acknowledged.insert(oldest.key)
    }

    /// Runs only when a new origin appears, that is when a node starts.
    private mutating func forgetIdleOrigins(now: UInt64) {
        origins.removeAll { origin in
            let isWaiting = origin.slots.contains { _, slot in if case .waiting = slot { true } else { false } }
            return !isWaiting && origin.lastSeen &+ Self.originLifetime < now
        }
    }
}

extension RequestTable {
    package func encode(into writer: inout ByteWriter) {
        writer.varint(UInt64(origins.count))
        for origin in origins {
            writer.u64(origin.id)
            writer.varint(origin.floor)
            writer.varint(origin.lastSeen)
            origin.acknowledged.encode(into: &writer)
            writer.varint(UInt64(origin.slots.count))
            for (number, slot) in origin.slots {
                writer.varint(number)
                switch slot {
                case .waiting: writer.bool(false)
                case .done(let response):
                    writer.bool(true)
                    response.encode(into: &writer)
                }
            }
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        let count = try reader.count(limit: reader.remaining, "origins")
        for _ in 0..<count {
            var origin = Origin(id: try reader.u64())
            origin.floor = try reader.varint()
            origin.lastSeen = try reader.varint()
            origin.acknowledged = try NumberRanges(decoding: &reader)
            for _ in 0..<(try reader.count(limit: reader.remaining, "results")) {
                let number = try reader.varint()
                origin.slots[number] = try reader.bool() ? .done(try ShardAnswer(decoding: &reader)) : .waiting
            }
            guard origins.last.map({ $0.id < origin.id }) ?? true else { throw .invalidValue(what: "order of origins") }
            origins.append(origin)
        }
    }
}

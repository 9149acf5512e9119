// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The latest publishes of each producer by sequence number (the scheme is RIFL's, SOSP'15).
struct ProducerTable: Sendable {
    struct Result: Sendable, Equatable {
        var sequence: UInt64
        var first: MessageID
        var count: Int
        /// The ids, when they do not simply follow each other from `first`.
        var ids: [MessageID]

        /// Returns the answer to a repetition of the publish.
        func published(marksRepetitions: Bool) -> [Published] {
            (0..<(ids.isEmpty ? count : ids.count)).map { ordinal in
                let own = MessageID(entry: first.entry, ordinal: ordinal)
                let id = ids.isEmpty ? own : ids[ordinal]
                return Published(id: id, status: marksRepetitions && id == own ? .repeated : .duplicate)
            }
        }
    }

    struct Producer: Sendable, Equatable {
        /// In the order they became known.
        var results: [Result] = []
        /// The highest number whose result was dropped.
        var floor: UInt64 = 0
        var lastUsed: UInt64
    }

    enum Lookup {
        case unknown
        case stale
        case known(Result)
    }

    private(set) var producers = OrderedMap<Name, Producer>()
    /// No producer can be forgotten before this stamp.
    private(set) var sweepAfter: UInt64 = 0

    init() {}

    init(producers: OrderedMap<Name, Producer>, sweepAfter: UInt64) {
        self.producers = producers
        self.sweepAfter = sweepAfter
    }

    func find(_ key: ProducerSequence) -> Lookup {
        guard let producer = producers[key.producer] else { return .unknown }
        for result in producer.results where result.sequence == key.sequence { return .known(result) }
        return key.sequence <= producer.floor ? .stale : .unknown
    }

    /// Whether the producer is known or there is room for it, after forgetting those idle for the window.
    mutating func makeRoom(for producer: Name, at stamp: UInt64, window: UInt64, limit: Int) -> Bool {
        if producers.count < limit || producers[producer] != nil { return true }
        guard stamp >= sweepAfter else { return false }
        var kept = OrderedMap<Name, Producer>()
        var next = UInt64.max
        for (name, value) in producers where value.lastUsed + window > stamp {
            kept[name] = value
            next = min(next, value.lastUsed + window)
        }
        producers = kept
        sweepAfter = kept.isEmpty ? stamp : next
        return producers.count < limit
    }

    mutating func remember(_ result: Result, of producer: Name, at stamp: UInt64) {
        if producers[producer] == nil { producers[producer] = Producer(lastUsed: stamp) }
        producers.modify(producer) { entry in
            entry.lastUsed = stamp
            if entry.results.count >= QueueLimits.rememberedResults {
                entry.floor = max(entry.floor, entry.results.removeFirst().sequence)
            }
            entry.results.append(result)
        }
    }
}

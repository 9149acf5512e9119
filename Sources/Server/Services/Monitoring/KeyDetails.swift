// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclineCollectionCore
import SynclinePorts
import SynclinePrimitives
import SynclineScriptCore
import SynclineTelemetry

/// What an operator sees of one key.
package struct KeyDetails: Sendable {
    package struct Entry: Sendable {
        package let name: [UInt8]?
        package let value: [UInt8]?

        fileprivate init(name: [UInt8]? = nil, value: [UInt8]? = nil) {
            self.name = name.map(Self.cut)
            self.value = value.map(Self.cut)
        }

        /// Cuts between two characters, or a text would no longer be one.
        private static func cut(_ bytes: [UInt8]) -> [UInt8] {
            guard bytes.count > partBytes else { return bytes }
            return Array(
                bytes.prefix((partBytes - 3...partBytes).last { !UTF8.isContinuation(bytes[$0]) } ?? partBytes)
            )
        }
    }

    package static let maxEntries = 20
    package static let partBytes = 1_000

    package let type: KeyType
    package let bytes: Int
    package let members: Int?
    package let remaining: UInt64?
    package private(set) var first: [Entry] = []

    package init(of key: CacheKey, _ cluster: AsyncCaller) async throws(Problem) {
        let read = try await cluster.look(at: [key])[0]
        guard let value = read.value else { throw Problem(.noKey, "the cache has no such key") }
        type = KeyType(read.collection?.type)
        bytes = key.bytes.count + (read.collection?.cost ?? value.count) + CacheEntry.overhead
        members = read.collection?.count
        remaining = read.timeToLive
        guard let kind = read.collection?.type else {
            first = [Entry(value: value)]
            return
        }
        let operation = CollectionOperation(kind, .read(Selection(limit: Self.maxEntries)))
        let result = await cluster.perform(
            .cache(.collections(CollectionRequest(keys: [key], program: .each([operation]))))
        )
        if let problem = result.problem { throw problem }
        // The key may have gone meanwhile, or have members that are too large to be read together.
        guard case .cache(.collected(let answers, _)) = result, case .members(let found) = answers[0] else { return }
        first = found.all.map { Self.entry(of: $0, in: kind) }
    }

    private static func entry(of member: Member, in type: CollectionType) -> Entry {
        switch type {
        case .hash: return Entry(name: member.name, value: member.value)
        case .set, .list: return Entry(name: member.name)
        case .sortedSet:
            return Entry(name: member.name, value: ScriptReply.digits(of: Score(bytes: member.value).number))
        case .stream:
            let id = member.name.withUnsafeBytes { StreamID(bytes: $0) }
            let fields = member.value.withUnsafeBytes { StreamFields.unpack($0) }
            return Entry(name: Array(id.description.utf8), value: Array(fields.joined(separator: [UInt8(ascii: " ")])))
        }
    }
}

/// Makes the metrics of the keys that an operator names.
package enum KeySeries {
    package static let maxKeys = 100

    package static func text(of named: [CacheKey], _ cluster: AsyncCaller) async throws(Problem) -> String {
        let keys = named.distinct
        let lengths = try await zip(keys, cluster.look(at: keys)).map { key, read -> any Metric in
            let length = read.collection?.count ?? read.value?.count ?? 0
            let labels = [MetricLabel("db", "\(key.database.number)"), MetricLabel("key", key.description)]
            let help = "The number of a key's members, or of a string's bytes. It is 0 for an absent key."
            return PulledMetric("key_length", help, labels: labels) { Double(length) }
        }
        return MetricsRegistry(families: [lengths]).prometheusText()
    }
}

extension AsyncCaller {
    /// Reads each key by itself, which does not keep it from eviction.
    fileprivate func look(at keys: [CacheKey]) async throws(Problem) -> [CacheRead] {
        let result = await perform(.cache(.watch(keys)))
        guard case .cache(.reads(let reads)) = result else { throw result.problem ?? .unanswered }
        return reads
    }
}

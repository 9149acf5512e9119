// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
package import SynclinePrimitives

/// The copies on which a home tries operations for nodes without a replica. A change makes a new copy, so a question
/// can be repeated and a script can go back. A lost copy costs its transaction another attempt.
package struct DraftCopies: Sendable {
    private struct Copy {
        let collection: CacheCollection
        let bytes: Int
        let end: Instant
    }

    static let maxBytes = 32 << 20
    static let lifetime = Interval.milliseconds(2_000)
    /// About what a change copies of a tree.
    static let pathBytes = 8 << 10
    private static let pageMembers = 65_536
    private static let pageBytes = 2 << 20

    private var copies = OrderedMap<UInt64, Copy>()
    private var lastNumber: UInt64 = 0
    package private(set) var bytes = 0

    package init() {}

    /// Returns nil if the version or the copy is gone.
    /// - Parameter stored: The collection of the version that is asked about.
    package mutating func answer(_ question: Consultation, stored: CacheCollection?, term: UInt64, now: Instant)
        -> HomeFinding?
    {
        guard var collection = question.copy.map({ $0.term == term ? copies[$0.number]?.collection : nil }) ?? stored
        else { return nil }
        let limit = CollectionLimits().writeBytes
        if question.operation == nil, collection.bytes <= limit {
            return HomeFinding(answer: .done, collection: collection)
        }
        let operation = question.operation ?? CollectionOperation(collection.type, .count)
        let (answer, edits) = operation.evaluate(on: collection.value)
        for edit in edits { _ = collection.apply(edit) }
        var finding = HomeFinding(
            answer: answer,
            collection: collection.exists ? collection.stub : nil,
            isChange: !edits.isEmpty
        )
        if question.operation == nil {
            let most = CollectionLimits.handledMembers
            let slice = collection.value.slice(from: question.skipped, maxMembers: most, maxBytes: Self.pageBytes)
            finding.collection = CacheCollection(slice)
            finding.hasMore = question.skipped + slice.itemCount < collection.itemCount
        } else if case .members(var members) = answer, edits.isEmpty {
            _ = members.takeFirst(question.skipped, maxBytes: .max)
            finding.answer = .members(members.takeFirst(Self.pageMembers, maxBytes: Self.pageBytes))
            finding.hasMore = members.count > 0
        } else if answer.bytes > limit {
            finding.answer = .refused(.writeTooLong)
        }
        let copied = min(collection.bytes, edits.count * Self.pathBytes + operation.bytes) + 256
        lastNumber += 1
        copies[lastNumber] = Copy(collection: collection, bytes: copied, end: now + Self.lifetime)
        bytes += copied
        finding.copy = DraftTicket(term: term, number: lastNumber)
        expire(now: now)
        return finding
    }

    package mutating func expire(now: Instant) {
        while let (number, copy) = copies.first, copy.end <= now || bytes > Self.maxBytes && copies.count > 1 {
            bytes -= copy.bytes
            copies.removePrefix(below: number + 1)
        }
    }
}

extension CacheState {
    /// Returns the key's collection if it has this version, or will have it when a transaction is finished.
    package func collection(_ key: CacheKey, at version: CacheVersion) -> CacheCollection? {
        if let stored = current(key), stored.version == version { return stored.collection }
        let prepared = transactions.preparedChange(of: key, in: store)?.value
        return prepared?.version == version ? prepared?.collection : nil
    }
}

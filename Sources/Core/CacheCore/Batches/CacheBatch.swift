// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Commands that a node has sent to their keys' home, which runs them in one go. The core knows them only as bytes.
package struct CacheBatch: Sendable, Equatable {
    package let id: RequestID
    /// The sender's lowest number without an answer.
    package let floor: UInt64
    /// It is empty if the home's own loop has the commands, and finds them by the token.
    package let body: [UInt8]
    package let token: UInt64
    /// Whether its sender has given it up, and only asks what has become of it. It must then not run any more.
    package let isInquiry: Bool

    package init(id: RequestID, floor: UInt64, body: [UInt8] = [], token: UInt64 = 0, isInquiry: Bool = false) {
        self.isInquiry = isInquiry
        self.id = id
        self.floor = floor
        self.body = body
        self.token = token
    }
}

extension CacheBatch: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(Fixed(id.origin), id.number, floor, Blob(body), isInquiry)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(
            id: RequestID(origin: reader.u64(), number: reader.read()),
            floor: reader.read(),
            body: reader.blob(limit: reader.remaining, "batch"),
            isInquiry: reader.read()
        )
    }
}

/// What has become of a batch, as its sender learns it.
package enum BatchResult: Sendable, Equatable {
    /// The answer is empty if the batch has run on the sender's own loop, which has kept the results.
    case ran([UInt8])
    /// The home has done nothing, and never will.
    case declined
    case failed(CacheCallFailure)
    /// The time is up and the outcome is unknown, but a further result will tell it.
    case late(reason: String)
}

/// A key that a batch has read or changed.
package struct UsedKey: Sendable {
    /// Its expiry counts from the moment of the run.
    var change: KeyChange
    /// The key whose value it has been given, before any further change.
    let source: CacheKey?
    /// Whether the batch has done more than to look at the key.
    let isUse: Bool

    package init(_ key: CacheKey, _ draft: borrowing KeyDraft, isUse: Bool) {
        change = KeyChange(key: key, effect: draft.effect)
        source = draft.source
        self.isUse = isUse
    }

    var key: CacheKey { change.key }
}

/// What a batch has come to.
package struct BatchOutcome: Sendable {
    var keys: [UsedKey]
    package var answer: [UInt8]
    /// They are nil if nobody wanted them.
    let events: [ChangedKey]?

    package init(keys: [UsedKey], answer: [UInt8], events: [ChangedKey]? = nil) {
        self.events = events
        self.keys = keys
        self.answer = answer
    }

    /// Returns the outcome with another form of each string that it stores.
    package consuming func replacingValues(_ form: (CacheKey, [UInt8]) throws -> [UInt8]) rethrows -> BatchOutcome {
        for place in keys.indices {
            guard case .store(let value, let end) = keys[place].change.effect else { continue }
            keys[place].change.effect = try .store(form(keys[place].key, value), expiresAt: end)
        }
        return self
    }
}

/// Mistakes in the handling of batches, which only test builds have and the simulator must find.
package enum PlantedBatchBug: String, Plantable {
    /// A batch is answered before the batches whose keys it has used.
    case dependenciesIgnored
    /// A key that a batch has only read does not delay the batches that change it later.
    case readKeysForgotten
    /// A batch is answered before the nodes have dropped their copies of what it has changed.
    case invalidationsUnawaited
    /// A read of an uncommitted key is answered at once.
    case uncommittedKeyRead
    /// A batch that comes again is not looked for in the request table.
    case batchRunsAgain
    /// A batch uses a key that a transaction or a write has taken.
    case heldKeyUsed
    /// A listing shows only what the store has.
    case uncommittedKeysUnlisted
    /// A batch lists while other entries are on their way through the log.
    case listingUnsettled
    /// Other entries enter the log before a batch that has listed is released.
    case listingOvertaken
}

extension ByteReader {
    mutating func batchAnswer() throws(DecodingError) -> [UInt8] {
        try blob(limit: EntrySize.largest.bytes, "answer of a batch")
    }
}

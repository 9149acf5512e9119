// SPDX-License-Identifier: Apache-2.0
package import NIOCore
package import SynclinePrimitives

/// What others may see of a connection of the Redis protocol.
package struct ClientRecord: Sendable, FieldList {
    package static var vacant: ClientRecord { ClientRecord() }

    package var id: UInt64 = 0
    package var address = ""
    package var localAddress = ""
    package var name = ""
    package var user = "default"
    package var library = ""
    package var libraryVersion = ""
    package var protocolVersion: UInt8 = 2
    package var database = 0
    package var ageSeconds = 0
    package var idleSeconds = 0
    /// The name of its last command, in lower case.
    package var command: String?
    package var commands: UInt64 = 0
    /// The number of its commands that were held because of a rate limit.
    package var throttled = 0
    package var isBlocked = false
    package var isMonitor = false
    /// Whether it tracks keys, or takes the invalidations of others.
    package var isTracking = false
    /// Where its invalidations go: itself (0), another connection, or nowhere (-1).
    package var redirect = -1
    /// The number of locks and queues of which it is told.
    package var watches = 0
    package var channels = 0
    package var patterns = 0
    package var shardChannels = 0
    /// Nil outside of a transaction.
    package var queuedCommands: Int?
    package var queuedBytes = 0
    package var watchedKeys = 0
    /// The bytes of commands that have not begun, and of answers that the client does not take.
    package var inputBytes = 0
    package var outputBytes = 0

    package var isListening: Bool { channels + patterns + shardChannels > 0 }
    package var isSubscriber: Bool { isListening || watches > 0 }
    package var bytes: Int { inputBytes + queuedBytes + outputBytes }

    /// The letters that Redis has for its state.
    package var flags: String {
        let letters: KeyValuePairs = [
            "O": isMonitor, "b": isBlocked, "P": isSubscriber, "t": isTracking, "x": queuedCommands != nil,
        ]
        let set = letters.filter(\.value).map(\.key)
        return set.isEmpty ? "N" : set.joined()
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&id)
        try coder.byte(&protocolVersion)
        try coder.field(&command)
        try coder.field(&commands)
        try coder.field(&queuedCommands)
        for text in [\Self.address, \.localAddress, \.name, \.user, \.library, \.libraryVersion] {
            try coder.field(&self[keyPath: text])
        }
        for flag in [\Self.isBlocked, \.isMonitor, \.isTracking] { try coder.field(&self[keyPath: flag]) }
        let numbers: [WritableKeyPath<Self, Int>] = [
            \.database, \.ageSeconds, \.idleSeconds, \.throttled, \.redirect, \.watches, \.channels, \.patterns,
            \.shardChannels, \.queuedBytes, \.watchedKeys, \.inputBytes, \.outputBytes,
        ]
        for number in numbers { try coder.field(&self[keyPath: number]) }
    }
}

/// The filters of `CLIENT LIST` and `CLIENT KILL`, of which a client must pass all.
package struct ClientFilter: Sendable, FieldList {
    package enum Kind: UInt8, ByteCodable, Sendable {
        case normal, subscriber
        /// Redis' links to its master and replicas, of which a node has none.
        case replication
    }

    /// The most ids in a filter, and the most clients in one node's answer.
    package static let maxClients = DecodeLimit.entries
    package static var vacant: ClientFilter { ClientFilter() }

    package var ids: [UInt64]?
    package var skippedID: UInt64?
    package var kind: Kind?
    package var address: String?
    package var localAddress: String?
    package var user: String?
    package var leastAge = 0
    /// Beyond it, a node leaves out those with the fewest commands.
    package var limit = Self.maxClients

    /// - Parameter candidates: The clients that have one of `ids`, or all.
    func apply(to candidates: [ClientRecord]) -> [ClientRecord] {
        candidates.filter { client in
            let own: Kind = client.isSubscriber ? .subscriber : .normal
            let isNamed =
                (address ?? client.address) == client.address
                && (localAddress ?? client.localAddress) == client.localAddress
            return isNamed && client.id != skippedID && (kind ?? own) == own && (user ?? client.user) == client.user
                && client.ageSeconds >= leastAge
        }
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&ids)
        try coder.field(&skippedID)
        try coder.field(&kind)
        try coder.field(&address)
        try coder.field(&localAddress)
        try coder.field(&user)
        try coder.field(&leastAge)
        try coder.number(&limit, limit: Self.maxClients)
    }
}

package enum ClientEnding: UInt8, ByteCodable, Sendable {
    case kill
    /// The end of its wait, as if the time were up or with an error.
    case timeOut, failWait
}

/// The connections of one node. Any thread may use them.
package protocol ClientList: Sendable {
    /// Returns those with these ids, or all, the oldest first.
    func records(of ids: [UInt64]?, at now: NIODeadline) -> [ClientRecord]
    /// Returns the number of those that it has reached.
    func end(_ ids: [UInt64], by ending: ClientEnding) -> Int
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
package import SynclineServices

/// What a command asks for, and what its answer looks like.
package struct ParsedCommand {
    package let request: CacheRequest
    package let shape: ReplyShape

    package init(_ request: CacheRequest, as shape: ReplyShape = .plain) {
        self.request = request
        self.shape = shape
    }

    /// Whether it can be a part of its pipeline's transaction. Syncline's own commands answer with versions, of which
    /// the commands of one transaction get none.
    package var suitsPipeline: Bool { !isOwn && request.suitsPipeline }

    package var isOwn: Bool { if case .catalogued = shape { true } else { false } }

    static func read(_ key: CacheKey, as shape: ReplyShape) -> Self { Self(.read(key), as: shape) }

    static func write(_ key: CacheKey, _ operation: CacheOperation, as shape: ReplyShape = .plain) -> Self {
        Self(.write(key, operation, CacheWriteOptions()), as: shape)
    }
}

extension RequestTransaction {
    /// Begins the transaction of an EXEC.
    package init(watching checks: [CacheCheck]) {
        self.init(checks: checks, requests: [])
        readsOnlyValues = true
    }

    /// Adds the requests of an EXEC without checks to those of its pipeline.
    package mutating func append(_ other: RequestTransaction) {
        for place in other.looks { looks.insert(requests.count + place) }
        for (place, part) in other.parts { parts[requests.count + place] = part }
        readsOnlyValues = readsOnlyValues && other.readsOnlyValues
        requests += other.requests
    }

    package mutating func append(_ command: ParsedCommand, as id: CommandID) {
        switch command.shape {
        case .timeToLive, .expiry: readsOnlyValues = false
        default: break
        }
        if id.has(.look) { looks.insert(requests.count) }
        if let part = command.shape.part { parts[requests.count] = part }
        requests.append(command.request)
    }
}

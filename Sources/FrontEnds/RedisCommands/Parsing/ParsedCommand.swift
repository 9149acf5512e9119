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

    /// Returns nil if the command has to go its own way. Syncline's own commands answer with versions, of which the
    /// members of a convoy get none.
    package init?(pipelining command: ParsedCommand, as id: CommandID) {
        if case .catalogued = command.shape { return nil }
        guard command.request.mayRide else { return nil }
        self.init(watching: [])
        isPipelined = true
        append(command, as: id)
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

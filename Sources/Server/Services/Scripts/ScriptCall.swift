// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineAccessCore
package import SynclineCacheCore
import SynclineLoopSupport
package import SynclineScriptCore

/// A call of EVAL or one of its kin.
package struct ScriptCall: Sendable, Equatable {
    package enum Body: Equatable {
        case source([UInt8])
        /// The SHA-1 of the source in lower case.
        case digest(String)
    }

    package let body: Body
    package let keys: [[UInt8]]
    package let arguments: [[UInt8]]
    package let isReadOnly: Bool
    /// The database in which the script begins.
    package var database = CacheDatabase.zero

    package init(body: Body, keys: [[UInt8]], arguments: [[UInt8]], isReadOnly: Bool) {
        (self.body, self.keys, self.arguments, self.isReadOnly) = (body, keys, arguments, isReadOnly)
    }

    var digest: String {
        switch body {
        case .source(let source): ScriptStore.digest(source)
        case .digest(let digest): String(digest.prefix(40))
        }
    }

    /// What is too long for a key is only an argument, and a command that takes it for a key fails.
    var declaredKeys: [CacheKey] {
        keys.compactMap { $0.count <= CacheLimits.keyBytes ? CacheKey($0, in: database) : nil }
    }
}

/// What a connection lends to its scripts and its EXEC. It is a class, because each step passes it on.
package final class ScriptHost {
    package let store: ScriptStore
    package let loop: ScriptLoop
    package let accessContext: AccessContext
    /// Whether the connection needs a version for each of its changes, which the members of a round do not get.
    package var needsVersions = false
    /// Whether the client is another node's, and whether a script has then asked for what only that node can give.
    package internal(set) var isGuest = false
    package var needsOwnNode = false
    /// The hub to which the messages of its transactions go.
    package var channels: ChannelHub?
    package let start: Start

    package typealias Start = @Sendable (ScriptProgram, ScriptCall, ScriptHost) -> any ScriptRun

    package init(_ store: ScriptStore, loop: ScriptLoop, accessContext: AccessContext, start: @escaping Start) {
        (self.store, self.loop, self.accessContext, self.start) = (store, loop, accessContext, start)
    }

    /// Returns a function that makes the same host on the loop that calls it.
    func forOtherLoop(budget: RequestBudget) -> @Sendable (any EventLoop) -> ScriptHost {
        { [store, accessContext, start, channels, needsVersions] loop in
            let host = ScriptHost(store, loop: store.loop(loop, budget), accessContext: accessContext, start: start)
            host.channels = channels
            host.needsVersions = needsVersions
            return host
        }
    }

    func mayUse(_ key: CacheKey) -> Bool {
        accessContext.login.mayDoAll
            || key.name.withUnsafeBytes { [login = accessContext.login, database = key.database.number] in
                login.may(.read, key: $0, in: database) || login.may(.write, key: $0, in: database)
            }
    }
}

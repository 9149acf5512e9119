// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclineCatalogue
import SynclineRESP
import SynclineServices

// How invalidations reach a client: as pushes, or on a channel of SUBSCRIBE.
extension RESPConnectionHandler {

    /// Returns false if the connection that is to be told instead has gone.
    func tell(_ key: CacheKey?, redirect: UInt64) -> Bool {
        if redirect == 0 {
            if writer.version == .three { receive(invalidated: key) }
        } else if let target = services.registry.entry(redirect) {
            let event = ConnectionEvent.invalidated(key, principal: caller.login.name)
            target.channel.pipeline.fireUserInboundEventTriggered(event)
        } else {
            guard writer.version == .three else { return false }
            push("invalidations") { writer in
                writer.push(2)
                writer.bulk("tracking-redir-broken")
                writer.integer(redirect)
            }
            return false
        }
        return true
    }

    func receive(invalidated key: CacheKey?) {
        guard writer.version == .three || listens(to: Topic.invalidations) else { return }
        push("invalidations") { writer in
            if writer.version == .three {
                writer.push(2)
                writer.bulk("invalidate")
            } else {
                writer.array(3)
                writer.bulk("message")
                writer.bulk(Topic.invalidations)
            }
            guard let key else { return writer.null() }
            writer.array(1)
            writer.bulk(key.name)
        }
    }

}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclineCatalogue
import SynclineRESP
import SynclineServices

// How invalidations reach a client: as pushes, or on the only channel of SUBSCRIBE.
extension RESPConnectionHandler {
    static let invalidationChannel = "__redis__:invalidate"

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
        guard writer.version == .three || isListening else { return }
        push("invalidations") { writer in
            if writer.version == .three {
                writer.push(2)
                writer.bulk("invalidate")
            } else {
                writer.array(3)
                writer.bulk("message")
                writer.bulk(Self.invalidationChannel)
            }
            guard let key else { return writer.null() }
            writer.array(1)
            writer.bulk(key.name)
        }
    }

    func subscribeToInvalidations(_ command: RESPCommand) {
        let channels = (1..<command.count).map { command.text($0) }
        guard channels.allSatisfy({ $0 == Self.invalidationChannel }) else {
            return writeError("ERR the only channel that can be subscribed to is \(Self.invalidationChannel)")
        }
        isListening = true
        for channel in channels { writeSubscription("subscribe", channel) }
        noteListening()
    }

    func unsubscribeFromInvalidations(_ command: RESPCommand) {
        let named = (1..<command.count).map { command.text($0) }
        let channels = named.isEmpty && isListening ? [Self.invalidationChannel] : named
        guard !channels.isEmpty else { return writeSubscription("unsubscribe", nil) }
        for channel in channels {
            if channel == Self.invalidationChannel { isListening = false }
            writeSubscription("unsubscribe", channel)
        }
        noteListening()
    }

    private func writeSubscription(_ word: String, _ channel: String?) {
        writer.push(3)
        writer.bulk(word)
        writer.optional(channel)
        writer.integer(isListening ? 1 : 0)
    }

    /// A RESP2 connection that listens could not tell a reply from a message, so little else is allowed to it.
    var isConfined: Bool { isListening && writer.version == .two }

    private func noteListening() {
        let isListening = isListening
        entry?.description.withLock { $0.isListening = isListening }
    }

    func endListening() {
        guard isListening else { return }
        isListening = false
        noteListening()
    }
}

// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCatalogue
import SynclineRESP

// The channels of SUBSCRIBE, on which only the node itself publishes.
extension RESPConnectionHandler {
    private static let maxChannels = 128
    private static let channelBytes = 128

    /// A RESP2 connection that listens could not tell a reply from a message, so little else is allowed to it.
    var isConfined: Bool { isListening && writer.version == .two }

    func joinChannels(_ command: RESPCommand) {
        let named = (1..<command.count).map { command.text($0) }
        guard named.allSatisfy({ $0 == Self.invalidationChannel || $0.first == "+" || $0.first == "-" }) else {
            return writeError(
                "UNSUPPORTED the only channels that can be subscribed to are \(Self.invalidationChannel) and Sentinel's"
            )
        }
        guard Set(channels + named).count <= Self.maxChannels, named.allSatisfy({ $0.utf8.count <= Self.channelBytes })
        else {
            return writeError("LIMIT a connection may have \(Self.maxChannels) channels of \(Self.channelBytes) bytes")
        }
        for channel in named {
            if !channels.contains(channel) { channels.append(channel) }
            confirm("subscribe", channel: channel)
        }
    }

    func leaveChannels(_ command: RESPCommand) {
        let named = command.count > 1 ? (1..<command.count).map { command.text($0) } : channels
        guard !named.isEmpty else { return confirm("unsubscribe", channel: nil) }
        for channel in named {
            channels.removeAll { $0 == channel }
            confirm("unsubscribe", channel: channel)
        }
    }

    func publish(_ text: String, on channel: String) {
        guard channels.contains(channel) else { return }
        push("messages") { writer in
            writer.push(3)
            for word in ["message", channel, text] { writer.bulk(word) }
        }
    }

    private func confirm(_ word: String, channel: String?) {
        writer.push(3)
        writer.bulk(word)
        writer.optional(channel)
        writer.integer(channels.count)
    }
}

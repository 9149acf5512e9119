// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineServices

extension Command {
    static let publish = Command(
        "PUBLISH channel message",
        flags: [.pubsub, .fast, .ofLibraries],
        keys: .keyless,
        does: "Sends a message to the subscribers at all nodes and returns their number."
    ) { try $0.publish() }

    static let channels: [Command] = [
        publish,
        Command(
            "PUBSUB CHANNELS|NUMSUB|NUMPAT [name …]",
            flags: .pubsub,
            keys: .keyless,
            has: ["CHANNELS": 0...1, "NUMSUB": 0 ... .max, "NUMPAT": 0...0],
            lacks: "HELP SHARDCHANNELS SHARDNUMSUB",
            does: "Lists or counts the subscriptions at all nodes."
        ) { try ParsedCommand(.subscriptions($0.channelQuestion())) },
        Command(
            "SUBSCRIBE channel [channel …]",
            flags: [.pubsub, .noScript, .loading, .stale, .noMulti, .whileListening, .needsLease, .ofLibraries],
            does: "Listens to channels, also to __redis__:invalidate and those of Sentinel."
        ),
        Command(
            "UNSUBSCRIBE [channel …]",
            flags: [.pubsub, .noScript, .loading, .stale, .noMulti, .whileListening],
            does: "Leaves channels."
        ),
        Command(
            "PSUBSCRIBE pattern [pattern …]",
            flags: [.pubsub, .noScript, .loading, .stale, .noMulti, .whileListening, .needsLease, .ofLibraries],
            does: "Listens to all channels that match."
        ),
        Command(
            "PUNSUBSCRIBE [pattern …]",
            flags: [.pubsub, .noScript, .loading, .stale, .noMulti, .whileListening],
            does: "Leaves patterns."
        ),
    ]
}

extension Words {
    private mutating func channel() throws(RedisError) -> [UInt8] {
        let name = try borrow()
        guard name.count <= ChannelLimits.nameBytes else {
            throw .limit("a channel or a pattern may have \(ChannelLimits.nameBytes) bytes, so shorten it")
        }
        return Array(name)
    }

    fileprivate mutating func publish() throws(RedisError) -> ParsedCommand {
        let message = try ChannelMessage(channel: channel(), payload: value())
        guard !Topic(message.channel).isOfNode else {
            throw .unsupported("only the node itself publishes on this channel")
        }
        return ParsedCommand(.publish(message))
    }

    fileprivate mutating func channelQuestion() throws(RedisError) -> ChannelQuestion {
        switch quoted().uppercased() {
        case "CHANNELS": return .channels(KeyPattern(isEmpty ? Array("*".utf8) : try channel()))
        case "NUMPAT": return .patterns
        default:
            guard rest.count <= ChannelLimits.listedNames else {
                throw .limit("PUBSUB NUMSUB may name \(ChannelLimits.listedNames) channels, so split it")
            }
            return .subscribers(try rest.map { _ throws(RedisError) in try channel() })
        }
    }
}

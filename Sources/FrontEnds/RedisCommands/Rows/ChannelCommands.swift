// SPDX-License-Identifier: Apache-2.0
import SynclinePorts
import SynclinePrimitives
import SynclineServices

extension Command {
    static let publish = Command(
        "PUBLISH channel message",
        flags: [.pubsub, .fast, .ofLibraries],
        keys: .keyless,
        does: "Sends a message to the subscribers at all nodes and returns their number."
    ) { try $0.publish(isSharded: false) }

    static let shardPublish = Command(
        "SPUBLISH channel message",
        flags: [.pubsub, .fast, .ofLibraries],
        does: "Does the same on a sharded channel. Every node has all of those."
    ) { try $0.publish(isSharded: true) }

    static let channels: [Command] = [
        publish, shardPublish,
        Command(
            "PUBSUB CHANNELS|NUMSUB|NUMPAT|SHARDCHANNELS|SHARDNUMSUB [name …]",
            flags: .pubsub,
            keys: .keyless,
            has: [
                "CHANNELS": 0...1, "NUMSUB": 0 ... .max, "NUMPAT": 0...0, "SHARDCHANNELS": 0...1,
                "SHARDNUMSUB": 0 ... .max,
            ],
            lacks: "HELP",
            does: "Lists or counts the subscriptions at all nodes."
        ) { try ParsedCommand(.subscriptions($0.channelQuestion())) },
        Command(
            "SUBSCRIBE channel [channel …]",
            flags: [.pubsub, .noScript, .loading, .stale, .noMulti, .whileListening, .needsLease, .ofLibraries],
            does: "Listens to channels, also to keyspace events, __redis__:invalidate and those of Sentinel."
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
        Command(
            "SSUBSCRIBE channel [channel …]",
            flags: [.pubsub, .noScript, .loading, .stale, .noMulti, .whileListening, .needsLease, .ofLibraries],
            keys: .all,
            does: "Listens to sharded channels."
        ),
        Command(
            "SUNSUBSCRIBE [channel …]",
            flags: [.pubsub, .noScript, .loading, .stale, .noMulti, .whileListening],
            keys: .all,
            does: "Leaves sharded channels."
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

    fileprivate mutating func publish(isSharded: Bool) throws(RedisError) -> ParsedCommand {
        let message = try ChannelMessage(channel: channel(), payload: value(), isSharded: isSharded)
        guard !message.topic.isOfNode else {
            throw .unsupported("only the node itself publishes on this channel")
        }
        return ParsedCommand(.publish(message))
    }

    fileprivate mutating func channelQuestion() throws(RedisError) -> ChannelQuestion {
        let subcommand = quoted().uppercased()
        let areSharded = subcommand.hasPrefix("SHARD")
        switch subcommand {
        case "CHANNELS", "SHARDCHANNELS":
            return .channels(KeyPattern(isEmpty ? Array("*".utf8) : try channel()), areSharded: areSharded)
        case "NUMPAT": return .patterns
        default:
            guard rest.count <= ChannelLimits.listedNames else {
                throw .limit("PUBSUB NUMSUB may name \(ChannelLimits.listedNames) channels, so split it")
            }
            return .subscribers(try rest.map { _ throws(RedisError) in try channel() }, areSharded: areSharded)
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The lanes of a queue. Lane 0 has the queue's own name, and lane n is named `name#n`. An ordering key picks
/// its lane by jump consistent hash, so raising the number of lanes moves no more keys than it must, and only to the
/// new lanes.
package struct LaneMap: Sendable, Equatable {
    /// What a lane adds to its queue's name, at most.
    package static let suffixBytes = 5

    package let queue: Name
    /// 1 to `QueueLimits.lanes`.
    package let lanes: Int

    package init(queue: Name, lanes: Int) {
        self.queue = queue
        self.lanes = Swift.min(Swift.max(lanes, 1), QueueLimits.lanes)
    }

    /// The name of the lane with this number.
    package func name(of lane: Int) -> Name { lane == 0 ? queue : Name("\(queue.text)#\(lane)") }

    /// The names of all lanes, in order.
    package var names: [Name] { (0..<lanes).map { name(of: $0) } }

    package func lane(forKey key: Name) -> Int {
        JumpHash.bucket(for: StableHash.point(of: key), count: lanes)
    }

    /// The lane of a message without a key: `turn` is the publisher's own running number.
    package func lane(forTurn turn: UInt64) -> Int { Int(turn % UInt64(lanes)) }

    /// Splits a lane's name into its queue and number; the number is 0 when the name has none. Nil when what follows
    /// the `#` is no lane.
    package static func parse(_ name: Name) -> (queue: Name, lane: UInt16)? {
        guard let hash = name.text.utf8.firstIndex(of: UInt8(ascii: "#")) else { return (name, 0) }
        let queue = String(name.text[..<hash])
        let number = String(name.text[name.text.utf8.index(after: hash)...])
        guard !queue.isEmpty, let lane = UInt16(number), lane > 0, Int(lane) < QueueLimits.lanes, "\(lane)" == number
        else { return nil }
        return (Name(queue), lane)
    }

    /// Whether the lane is of a queue whose name is that of a FIFO queue in SQS.
    package static func isFIFO(_ lane: Name) -> Bool {
        guard let bytes = parse(lane)?.queue.text.utf8, (6...80).contains(bytes.count),
            bytes.suffix(5).elementsEqual(".fifo".utf8)
        else { return false }
        return bytes.dropLast(5).allSatisfy {
            (0x30...0x39).contains($0) || (0x61...0x7a).contains($0 | 0x20) || "-_".utf8.contains($0)
        }
    }

    /// What decides a lane's shard: its name, of which only what stands in the first braces counts if there is
    /// anything (the hash tag of the Redis Cluster specification), and its number. So lane n of `{orders}.dead` lives
    /// with lane n of `orders`, and dead letters move from one to the other in one command.
    package static func placementKey(of name: Name) -> Name {
        guard let (queue, lane) = parse(name) else { return name }
        let tag = tag(of: queue)
        return lane == 0 ? tag : Name("\(tag.text)#\(lane)")
    }

    private static func tag(of queue: Name) -> Name {
        let bytes = queue.text.utf8
        guard let open = bytes.firstIndex(of: UInt8(ascii: "{")) else { return queue }
        let start = bytes.index(after: open)
        guard let close = bytes[start...].firstIndex(of: UInt8(ascii: "}")), close > start else { return queue }
        return Name(String(queue.text[start..<close]))
    }

    /// Whether each lane of one queue lives in the shard of the same lane of the other.
    package static func areTogether(_ first: Name, _ second: Name) -> Bool {
        guard let (left, _) = parse(first), let (right, _) = parse(second) else { return false }
        return tag(of: left) == tag(of: right)
    }
}

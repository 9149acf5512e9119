// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
import SynclineQueueCore

/// Where queues live, and what follows from it.
package enum QueuePlacement {
    /// The shard of a lane: `Router.shard(for:count:)` of its placement key.
    package static func shard(ofLane lane: Name, count: Int) -> ShardID {
        Router.shard(for: LaneMap.placementKey(of: lane), count: count)
    }

    /// Before rule set 6, messages move only within one entry, so only between queues that share a tag.
    static func refusal(of command: QueueCommand) -> QueueError? {
        switch command {
        case .declare(let name, let settings), .update(let name, let settings):
            refusal(from: name, to: settings.deadLetter)
        case .redrive(let redrive): refusal(from: redrive.queue, to: redrive.target)
        default: nil
        }
    }

    private static func refusal(from name: Name, to other: Name) -> QueueError? {
        guard other.byteCount > 0, !LaneMap.areTogether(name, other), let queue = LaneMap.parse(name)?.queue else {
            return nil
        }
        return .invalid(
            "messages of \(queue) can move only to queues with its tag, such as {\(queue)}.dead, "
                + "until all nodes run version 0.7.0 or later"
        )
    }
}

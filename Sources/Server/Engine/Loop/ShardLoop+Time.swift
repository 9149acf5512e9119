// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclinePrimitives
import SynclineReplica

extension ShardLoop {
    func announce(_ notices: [TimeNotice], of shard: ShardID) {
        var log = log
        log[metadataKey: "shard"] = "\(shard.rawValue)"
        for notice in notices {
            switch notice {
            case .outage(let length):
                log.notice("keys and messages have aged by an outage", metadata: ["outage_ms": "\(length)"])
            case .uncountedOutage(let step):
                log.warning(
                    "an outage is not counted, because the wall clocks had gone back before it",
                    metadata: ["step_ms": "\(step)"]
                )
            case .stepBack(let step): log.warning("the wall clocks have gone back", metadata: ["step_ms": "\(step)"])
            }
        }
    }
}

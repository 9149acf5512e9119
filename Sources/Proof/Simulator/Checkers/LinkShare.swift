// SPDX-License-Identifier: Apache-2.0
import SynclinePorts

/// The check that requests get their half of a busy link, however much a peer has to catch up on.
struct LinkShare {
    private var waitingRequests = 0
    private var longestRequest = 0
    /// The bytes of replication that have gone since a request last did, while one was waiting.
    private var passed = 0

    mutating func queued(in lane: OutboundQueue.Lane) { if lane == .requests { waitingRequests += 1 } }

    mutating func sent(bytes: Int, in lane: OutboundQueue.Lane, _ violations: inout ViolationLog) {
        if lane == .requests {
            waitingRequests -= 1
            longestRequest = max(longestRequest, bytes)
            passed = 0
        } else if lane == .replication, waitingRequests > 0 {
            violations.expect(
                passed <= longestRequest,
                .service,
                "a request waits behind \(passed) bytes of replication"
            )
            passed += bytes
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineReplica

// What the log has accepted before its disk filled up waits for room, and its request times out. These name the cause.

private let cause = ", and this node's disk is full"

extension Response {
    var namingFullDisk: Response {
        guard case .unavailable(let outcome, let reason) = self else { return self }
        return .unavailable(outcome, reason: reason + cause)
    }
}

extension CacheCallResult {
    var namingFullDisk: CacheCallResult {
        switch self {
        case .failed(.unavailable(let reason)): .failed(.unavailable(reason: reason + cause))
        case .failed(.unknown(let reason)): .failed(.unknown(reason: reason + cause))
        default: self
        }
    }
}

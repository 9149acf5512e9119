// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
package import SynclinePlacementCore

// Front ends name modes, kinds and options by these words.
extension LockMode {
    package var word: String {
        switch self {
        case .shared: "shared"
        case .update: "update"
        case .exclusive: "exclusive"
        }
    }
}

extension ObjectKind {
    package var word: String {
        switch self {
        case .lock: "lock"
        case .semaphore: "semaphore"
        case .election: "election"
        }
    }
}

extension SessionEnd {
    package var word: String { self == .closed ? "closed" : "expired" }
}

extension String {
    /// RESP writes `drop_oldest` as `DROPOLDEST`.
    package var respWord: String { uppercased().filter { $0 != "_" } }
}

extension ClusterOption {
    /// The option's name in requests and answers.
    package var word: String {
        switch self {
        case .replicas: "replicas"
        case .moves: "moves"
        case .movesIn: "moves_in"
        case .movesOut: "moves_out"
        case .moveBytes: "move_bytes"
        case .keyShards: "key_shards"
        case .replaceAfter: "replace_after_ms"
        }
    }
}

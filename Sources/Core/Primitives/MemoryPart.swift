// SPDX-License-Identifier: Apache-2.0

/// A use of a node's memory. The raw value is its name in metrics and reports.
package enum MemoryPart: String, Sendable, CaseIterable {
    case store, copies, log, queues, locks, connections, requests
    /// The rest of what the process holds, such as memory that the allocator has not given back yet.
    case other

    /// Whether the part grows with what the shards' leaders accept.
    package var isReplicated: Bool { [.store, .log, .queues, .locks].contains(self) }

    package var phrase: String {
        switch self {
        case .store: "the store"
        case .copies: "cached copies"
        case .log: "the log"
        case .queues, .locks, .connections, .requests: rawValue
        case .other: "other uses"
        }
    }
}

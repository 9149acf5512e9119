// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore

extension QueueModel {
    struct Message {
        var id: MessageID
        var queue: String
        var key: String
        var tenant: String
        var priority: Int
        var bytes: UInt64
        var published: UInt64
        var expires: UInt64?
        var state = MessageState.ready
        var due: UInt64 = 0
        var deliveries: UInt32 = 0
        var failures: UInt64 = 0
        var spared = 0
        var cause = ReturnCause.none
        var consumer: String?
        var isHeld = false
        var origin: String?
        var deadCause = DeadCause.attempts
        var died: UInt64 = 0
        /// Order within its key, and of its latest delivery.
        var turn: Int64 = 0
        var flight = 0
    }

    struct Waiting {
        var request: UInt64
        var queue: String
        var consumer: String?
        var count: UInt64
        var maxBytes: UInt64
        var deadline: UInt64
    }

    struct Queue {
        var name: String
        var settings: QueueSettings
        var isPaused = false
        var ring: [(tenant: String, deficit: Int64)] = []
        /// Dead letters that a redrive would take, in order.
        var listed: [MessageID] = []
        var dedup: [(name: String, id: MessageID, expires: UInt64)] = []
        var acked: UInt64 = 0
        var expired: UInt64 = 0
        var purged: UInt64 = 0
        var dropped: UInt64 = 0
    }

    struct Got: Equatable {
        var id: MessageID
        var delivery: UInt32
        var attempt: UInt64
        var cause: ReturnCause
        var origin: String?
    }
}

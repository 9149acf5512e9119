// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What makes a redrive a move task.
package struct MoveTerms: FieldList, Sendable, Equatable {
    package static let vacant = Self(started: 0)

    /// The start in milliseconds since 1970, which also names the task.
    package var started: UInt64
    /// The rate of all lanes together.
    var rate: UInt64
    package var sourceLanes: UInt16 = 1

    package init(started: UInt64, rate: UInt64 = 0) {
        self.started = started
        self.rate = rate
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&started)
        try coder.number(&sourceLanes)

        try coder.field(&rate)
    }
}

/// The record of a redrive that is to move every message, and not only dead letters.
package struct MoveTask: FieldList, Sendable, Equatable {
    /// The state in one lane. A task has the highest of its lanes' states.
    package enum Status: UInt8, ByteCodable, Sendable {
        case completed = 1
        case purged, sourceUnknown, targetRefused, cancelled, cancelling, running
    }

    package static let vacant = Self(started: 0, target: "", rate: 0, total: 0)
    /// The number of tasks that a queue remembers.
    package static let limit = 10

    package var started: UInt64
    package var target: Name
    package var rate: UInt64
    package var total: UInt64
    package var moved: UInt64 = 0
    package var status = Status.running
    /// The number of its lanes whose figures are not in this record.
    package var otherLanes: UInt16 = 0

    package init(started: UInt64, target: Name, rate: UInt64, total: UInt64) {
        self.started = started
        self.target = target
        self.rate = rate
        self.total = total
    }

    package mutating func add(lane: MoveTask) {

        total += lane.total
        moved += lane.moved
        otherLanes &-= 1
        if lane.status.rawValue > status.rawValue { status = lane.status }
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&started)
        try coder.field(&target)
        try coder.field(&rate)
        try coder.number(&total, limit: QueueLimits.length)
        try coder.number(&moved, limit: QueueLimits.length)
        try coder.field(&status)
        try coder.number(&otherLanes)
    }
}

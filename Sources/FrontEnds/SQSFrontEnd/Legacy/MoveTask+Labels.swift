// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore

extension MoveTask {
    /// Reads the task that 0.7.0 kept in labels. The queue's own counts give its progress.
    init?(labelledIn view: QueueView) {
        let words = view.labels["MoveTask"]?.split(separator: " ", omittingEmptySubsequences: false) ?? []
        let numbers = words.prefix(4).compactMap { UInt64($0) }
        guard words.count == 5, numbers.count == 4 else { return nil }
        self.init(started: numbers[0], target: Name(String(words[4])), rate: numbers[3], total: numbers[2])
        moved = min(total, view.totals.redriven - min(numbers[1], view.totals.redriven))
        status = moved == total ? .completed : view.redriveLeft > 0 ? .running : .targetRefused
        if view.labels[Self.cancelledLabel] == String(started) { status = .cancelled }
    }

    static let cancelledLabel = "CancelledMoveTask"
}

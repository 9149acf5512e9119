// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePrimitives
import SynclineQueueCore
import SynclineServices

/// A queue's latest move task. A label holds its beginning, and the queue's own counts give its progress.
private struct MoveTask {
    private static let label = "MoveTask"
    /// The label of the last cancelled task. It is apart, so that a late cancellation overwrites no newer task.
    private static let cancelledLabel = "CancelledMoveTask"

    let redrive: Redrive
    /// The time of the start, in milliseconds since 1970.
    let started: UInt64
    /// The queue's count of redriven messages at the start.
    let base: UInt64
    let total: UInt64

    var handle: String { Base64.encode(Array("\(redrive.queue) \(started)".utf8)) }
    var recording: QueueOperation {
        setting(Self.label, "\(started) \(base) \(total) \(redrive.rate) \(redrive.target)")
    }
    var cancelling: QueueOperation { setting(Self.cancelledLabel, String(started)) }

    static func queue(ofHandle handle: String) -> Name? {
        Base64.decode(handle).flatMap { Name(address: String(decoding: $0.prefix { $0 != 0x20 }, as: UTF8.self)) }
    }

    private func setting(_ label: String, _ value: String) -> QueueOperation {
        var amendment = QueueAmendment()
        amendment.labels[label] = value
        return .amend(redrive.queue, amendment)
    }

    func moved(in view: QueueView) -> UInt64 { min(total, view.totals.redriven - min(base, view.totals.redriven)) }

    func isCancelled(in view: QueueView) -> Bool { view.labels[Self.cancelledLabel] == String(started) }

    func isRunning(in view: QueueView) -> Bool {
        view.redriveLeft > 0 && moved(in: view) < total && !isCancelled(in: view)
    }
}

extension MoveTask {
    init?(_ view: QueueView) {
        let words = view.labels[Self.label]?.split(separator: " ", omittingEmptySubsequences: false) ?? []
        let numbers = words.prefix(4).compactMap { UInt64($0) }
        guard words.count == 5, numbers.count == 4 else { return nil }
        redrive = Redrive(queue: view.name, rate: numbers[3], target: Name(String(words[4])))
        (started, base, total) = (numbers[0], numbers[1], numbers[2])
    }
}

extension SQSCall {
    /// Runs an action about move tasks, for which a missing queue has another error.
    func aboutMoveTask(_ parameters: Parameters, _ action: (Parameters) async throws -> Fields) async throws -> Fields {
        do { return try await action(parameters) } catch {
            if error as? Problem == Problem(refused: .redriving) {
                throw SQSError(.unsupported, "The queue already has a move task; cancel that or wait for its end.")
            }
            let error = SQSError(error)
            throw error.kind == .noQueue ? error.turned(into: .notFound) : error
        }
    }

    func startMoveTask(_ parameters: Parameters) async throws -> Fields {
        var redrive = try Redrive(queue: parameters.queue("SourceArn"))
        redrive.rate = try parameters.number("MaxNumberOfMessagesPerSecond", 1...500) ?? 0
        if try parameters.text("DestinationArn") ?? "" != "" {
            redrive.target = try parameters.queue("DestinationArn")
            guard redrive.target != redrive.queue, redrive.target.isFIFO == redrive.queue.isFIFO else {
                throw SQSError.invalid("DestinationArn", mustBe: "that of another queue of the same kind")
            }
        }
        try require(.redrive(redrive))
        let source = try await view(of: redrive.queue)
        // Lanes that have finished would otherwise begin again while the others refuse.
        guard source.redriveLeft == 0 else { throw Problem(refused: .redriving) }
        guard case .redrive(let moved, let left) = try await perform(.redrive(redrive)) else {
            throw Problem.unanswered
        }
        let task = MoveTask(
            redrive: redrive,
            started: UInt64(clamping: WallClock.milliseconds),
            base: source.totals.redriven,
            total: moved + left
        )
        try await record(task.recording, "started")
        return Fields(("TaskHandle", .string(task.handle)))
    }

    func cancelMoveTask(_ parameters: Parameters) async throws -> Fields {
        let handle = try parameters.required("TaskHandle")
        let unknown = SQSError(.notFound, "No running move task has this TaskHandle.", cause: .notFound)
        guard let queue = MoveTask.queue(ofHandle: handle) else { throw unknown }
        try require(.cancelRedrive(queue))
        let source = try await view(of: queue)
        guard let task = MoveTask(source), task.handle == handle, task.isRunning(in: source) else { throw unknown }
        guard case .redrive(let moved, _) = try await perform(.cancelRedrive(queue)) else { throw Problem.unanswered }
        try await record(task.cancelling, "cancelled")
        return Fields(("ApproximateNumberOfMessagesMoved", .number(max(moved, task.moved(in: source)))))
    }

    func listMoveTasks(_ parameters: Parameters) async throws -> Fields {
        let queue = try parameters.queue("SourceArn")
        _ = try parameters.number("MaxResults", 1...10)
        try require(.cancelRedrive(queue))
        let source = try await view(of: queue)
        guard let task = MoveTask(source) else { return [] }
        let (isRunning, redrive) = (task.isRunning(in: source), task.redrive)
        let left = task.total - task.moved(in: source)
        let status =
            isRunning ? "RUNNING" : task.isCancelled(in: source) ? "CANCELLED" : left > 0 ? "FAILED" : "COMPLETED"
        let reason = "\(left) of the messages found their destination full or deleted, or had left the queue."
        let entry = Fields(
            ("TaskHandle", .text(isRunning ? task.handle : nil)),
            ("Status", .string(status)),
            ("FailureReason", .text(status == "FAILED" ? reason : nil)),
            ("SourceArn", .string(site.arn(of: queue))),
            ("DestinationArn", .text(redrive.target == "" ? nil : site.arn(of: redrive.target))),
            ("MaxNumberOfMessagesPerSecond", redrive.rate == 0 ? nil : .number(redrive.rate)),
            ("ApproximateNumberOfMessagesMoved", .number(task.moved(in: source))),
            ("ApproximateNumberOfMessagesToMove", .number(task.total)),
            ("StartedTimestamp", .number(task.started))
        )
        return Fields(("Results", .array([.object(entry)])))
    }

    /// The label's own failure would claim that nothing was done.
    private func record(_ operation: QueueOperation, _ done: String) async throws {
        do { try await perform(operation) } catch {
            throw SQSError(
                .unknown,
                "The move task was \(done), but ListMessageMoveTasks may not show that.",
                cause: .unknown
            )
        }
    }
}

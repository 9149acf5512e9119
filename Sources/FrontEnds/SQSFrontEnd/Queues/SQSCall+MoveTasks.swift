// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePrimitives
import SynclineQueueCore
import SynclineServices

extension MoveTask {
    fileprivate static func handle(started: UInt64, in queue: Name) -> String {
        Base64.encode(Array("\(queue) \(started)".utf8))
    }

    fileprivate static func queue(ofHandle handle: String) -> Name? {
        Base64.decode(handle).flatMap { Name(address: String(decoding: $0.prefix { $0 != 0x20 }, as: UTF8.self)) }
    }

    private var words: (status: String, failure: String?) {
        switch status {
        case .running: ("RUNNING", nil)
        case .cancelling: ("CANCELLING", nil)
        case .cancelled: ("CANCELLED", nil)
        case .completed: ("COMPLETED", nil)
        case .purged: ("FAILED", "The queue was purged.")
        case .sourceUnknown: ("FAILED", "CouldNotDetermineMessageSource")
        case .targetRefused:
            ("FAILED", "\(total - min(total, moved)) of the messages found their destination full or deleted.")
        }
    }

    fileprivate func entry(in queue: Name, at site: Site) -> Fields {
        Fields(
            ("TaskHandle", .text(status == .running ? Self.handle(started: started, in: queue) : nil)),
            ("Status", .string(words.status)),
            ("FailureReason", .text(words.failure)),
            ("SourceArn", .string(site.arn(of: queue))),
            ("DestinationArn", .text(target == "" ? nil : site.arn(of: target))),
            ("MaxNumberOfMessagesPerSecond", rate == 0 ? nil : .number(rate)),
            ("ApproximateNumberOfMessagesMoved", .number(moved)),
            ("ApproximateNumberOfMessagesToMove", .number(total)),
            ("StartedTimestamp", .number(started))
        )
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
        // The start also names the task, whatever the clock of the last one's node said.
        let started = max(
            UInt64(clamping: WallClock.milliseconds),
            (try await tasks(of: redrive.queue).all.first?.started ?? 0) + 1
        )
        redrive.terms = MoveTerms(started: started, rate: redrive.rate)
        try await perform(.redrive(redrive))
        return Fields(("TaskHandle", .string(MoveTask.handle(started: started, in: redrive.queue))))
    }

    func cancelMoveTask(_ parameters: Parameters) async throws -> Fields {
        let handle = try parameters.required("TaskHandle")
        let unknown = SQSError(.notFound, "No running move task has this TaskHandle.", cause: .notFound)
        guard let queue = MoveTask.queue(ofHandle: handle) else { throw unknown }
        let found = try await tasks(of: queue)
        guard let task = found.all.first, MoveTask.handle(started: task.started, in: queue) == handle,
            task.status == .running
        else { throw unknown }
        guard case .redrive(let moved, _) = try await perform(.cancelRedrive(queue)) else { throw Problem.unanswered }
        if found.isLabelled {
            var amendment = QueueAmendment()
            amendment.labels[MoveTask.cancelledLabel] = String(task.started)
            // The label's own failure would claim that nothing was done.
            _ = try? await perform(.amend(queue, amendment))
        }
        return Fields(("ApproximateNumberOfMessagesMoved", .number(max(moved, task.moved))))
    }

    func listMoveTasks(_ parameters: Parameters) async throws -> Fields {
        let queue = try parameters.queue("SourceArn")
        let limit = try parameters.number("MaxResults", 1...UInt64(MoveTask.limit)) ?? 1
        let entries = try await tasks(of: queue).all.prefix(Int(limit)).map {
            JSONValue.object($0.entry(in: queue, at: site))
        }
        return Fields(("Results", JSONValue.array(entries).unlessEmpty))
    }

    private func tasks(of queue: Name) async throws -> (all: [MoveTask], isLabelled: Bool) {
        guard case .moveTasks(let tasks) = try await perform(.moveTasks(queue)) else { throw Problem.unanswered }
        guard tasks.isEmpty, let older = MoveTask(labelledIn: try await view(of: queue)) else { return (tasks, false) }
        return ([older], true)
    }
}

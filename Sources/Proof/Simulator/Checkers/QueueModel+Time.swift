// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore

/// What time brings, and redrives, which go on by themselves.
extension QueueModel {
    mutating func pause(for milliseconds: UInt64) {
        if milliseconds > 0 { probes.append(.pauseLogged) }
        paused += milliseconds
        for position in messages.indices where messages[position].place == .inFlight {
            messages[position].due += milliseconds
        }
    }

    /// After a tick: which of the messages that are due did it move? It may leave some for the next.
    mutating func passTime(_ step: Step, _ state: QueueState, _ violations: inout ViolationLog) {
        for lane in lanes.indices where lanes[lane].exists {
            for position in lanes[lane].live {
                switch messages[position].place {
                case .inFlight: lapse(position, lane, step, state, &violations)
                case .delayed where messages[position].due <= step.stamp: wake(position, lane, state)
                default: break
                }
            }
        }
    }

    private mutating func lapse(
        _ position: Int,
        _ lane: Int,
        _ step: Step,
        _ state: QueueState,
        _ violations: inout ViolationLog
    ) {
        let message = messages[position]
        let view = Self.view(of: message.id, in: lanes[lane].name, state)
        if let view, view.state == .inFlight, view.deliveries == UInt64(message.deliveries) { return }
        violations.expect(
            message.due <= step.stamp && leaseFloor <= step.stamp,
            .queueLease,
            "entry \(step.outcome.index) of shard \(shard) ends the lease of message \(message.id) at "
                + "\(step.stamp), it was to last until \(max(message.due, leaseFloor))"
        )
        probes.append(.leaseExpired)
        comeBack(position, .leaseExpired, step, state, &violations)
    }

    private mutating func wake(_ position: Int, _ lane: Int, _ state: QueueState) {
        let message = messages[position]
        guard let view = Self.view(of: message.id, in: lanes[lane].name, state), view.state != .delayed else { return }
        messages[position].place = .ready
    }

    // MARK: Redrives

    mutating func noteRedrive(_ step: Step, _ violations: inout ViolationLog) {
        switch (step.command, step.response) {
        case (.redrive(let redrive), .redrive):
            guard let lane = lane(redrive.queue), lanes[lane].redrive == nil else {
                return expect(false, "no redrive of it can begin", step, &violations)
            }
            lanes[lane].redrive = (redrive, step.stamp, 0)
        case (.redrive(let redrive), .refused(.redriving)):
            expect(lane(redrive.queue).map { lanes[$0].redrive != nil } ?? false, "none is", step, &violations)
        case (.cancelRedrive(let name), .redrive(let moved, _)):
            guard let lane = lane(name) else { return }
            expect(moved == lanes[lane].redrive?.moved ?? 0, "other messages were moved", step, &violations)
            lanes[lane].transfer?.isCounted = false
            lanes[lane].redrive = nil
        default: break
        }
    }

    /// Which dead letters did the redrives that are under way move in this entry?
    mutating func resolveRedrives(_ step: Step, _ state: QueueState, _ violations: inout ViolationLog) {
        for lane in lanes.indices {
            guard lanes[lane].exists, let job = lanes[lane].redrive else { continue }
            let letters = lanes[lane].live.filter { messages[$0].letter != nil }
            for position in letters { resolve(position, job.command, lane, step, state, &violations) }
            // Moved, and dropped by its new queue in the same entry: only the count of the shard tells.
            for position in letters
            where redriven < state.totals.redriven && messages[position].lane == lane
                && !state.isLive(messages[position].id) && messages[position].letter != nil
            {
                redrive(position, job.command, lane, step, &violations)
            }
            guard let moved = lanes[lane].redrive?.moved else { continue }
            let rate = job.command.rate
            let allowed = rate == 0 ? UInt64.max : (step.stamp - job.began + 1) * rate / 1_000 + 1
            expect(
                moved <= allowed && (job.command.count == 0 || moved <= job.command.count),
                "\(moved) messages were redriven since \(job.began)",
                step,
                &violations
            )
            if case .redrive(let redrive) = step.command, redrive.queue == lanes[lane].name,
                case .redrive(let told, _) = step.response
            {
                expect(told == moved, "\(moved) were redriven", step, &violations)
            }
            for case .redriveEnded(let name, let told) in step.outcome.queueEffects.events
            where name == lanes[lane].name {
                expect(told == moved, "\(moved) were redriven", step, &violations)
                lanes[lane].redrive = nil
            }
        }
    }

    private mutating func resolve(
        _ position: Int,
        _ job: Redrive,
        _ lane: Int,
        _ step: Step,
        _ state: QueueState,
        _ violations: inout ViolationLog
    ) {
        let message = messages[position]
        guard let letter = message.letter, message.place == .dead || message.place == .ready else { return }
        guard state.isLive(message.id) else { return }
        if let view = Self.view(of: message.id, in: lanes[lane].name, state), view.deadLetter != nil { return }
        redrive(position, job, lane, step, &violations)
        expect(
            Self.view(of: message.id, in: lanes[messages[position].lane].name, state)?.deadLetter == nil,
            "message \(message.id) of \(letter.origin) is lost",
            step,
            &violations
        )
    }

    private mutating func redrive(
        _ position: Int,
        _ job: Redrive,
        _ lane: Int,
        _ step: Step,
        _ violations: inout ViolationLog
    ) {
        let message = messages[position]
        guard let letter = message.letter else { return }
        guard let target = self.lane(job.target.byteCount > 0 ? job.target : letter.origin) else {
            return expect(false, "message \(message.id) cannot be moved to \(letter.origin)", step, &violations)
        }
        expect(
            job.cause == nil || job.cause == letter.cause,
            "message \(message.id) died of \(letter.cause)",
            step,
            &violations
        )
        probes.append(.messageRedriven)
        redriven += 1
        if message.place == .dead { redrivenFrom.append(lane) }
        lanes[lane].redrive?.moved += 1
        move(position, to: target, step)
        messages[position].letter = nil
        messages[position].failures = 0
        messages[position].cause = .redriven
        messages[position].firstDelivered = 0
        messages[position].origin?.firstDelivered = nil
    }
}

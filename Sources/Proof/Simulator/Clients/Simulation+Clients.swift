// SPDX-License-Identifier: Apache-2.0
import SynclineEngine
import SynclineLockCore
import SynclinePorts
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import SynclineServices

/// How clients' requests travel, and what becomes of their answers.
extension Simulation {
    // MARK: There

    /// Sends a request to the client's node.
    @discardableResult
    func send(
        _ request: Request,
        _ kind: OperationKind,
        client: Int,
        session: Int?,
        shard: Int,
        target: Int? = nil,
        attempt: Int = 1,
        firstTry: Int? = nil,
        outgoing: QueueRequestPurpose? = nil
    ) -> Int {
        let node = nodes[clients[client].node]
        let position = operations.count
        operations.append(
            Operation(
                client: client,
                session: session,
                kind: kind,
                request: request,
                shard: shard,
                node: node.index,
                sentLocal: clients[client].clock.local(now),
                sentAt: now,
                floor: checkers.witnesses[shard].last,
                outgoing: outgoing,
                target: target,
                attempt: attempt,
                firstTry: firstTry
            )
        )
        clients[client].outstanding.append(position)
        if let session, kind != .renew { clients[client].sessions[session].outstanding += 1 }
        if let session, let name = operations[position].givenUp {
            clients[client].sessions[session].surrenders.append((name, position))
        }
        // Whoever tries again waits a little longer each time.
        let pause = Interval.milliseconds(attempt > 1 ? min(UInt64(attempt) * 10, 250) : 0)
        let arrival = now + clientLatency() + pause
        queue.schedule(
            .clientRequest(node: node.index, incarnation: node.incarnation, operation: position),
            at: arrival
        )
        return position
    }

    private func clientLatency() -> Interval { random.interval(from: .microseconds(30), to: .microseconds(600)) }

    func arrive(_ position: Int, at node: SimNode, _ incarnation: UInt32) {
        guard let process = node.process, node.incarnation == incarnation, !process.isDone else {
            return answer(position, .connectionLost)
        }
        process.accept(client: operations[position].client, timeout: swarm.requestTimeout) { [unowned self] in
            submit(position, over: $0, to: process)
        }
    }

    /// The caller has gone: its wait leaves the wait queue.
    func arriveCancel(_ position: Int, at node: SimNode, _ incarnation: UInt32) {
        guard node.incarnation == incarnation else { return }
        node.process?.accept(client: operations[position].client, timeout: swarm.requestTimeout) { [unowned self] _ in
            operations[position].cancel.take()?()
        }
    }

    private func submit(_ position: Int, over connection: SimProcess.Connection, to process: SimProcess) {
        let node = process.node
        let operation = operations[position]
        var request = operation.request
        if let target = operation.target {
            guard let id = operations[target].requestID else {
                complete(
                    position,
                    operation.outgoing == nil
                        ? .lock(.cancelled(found: false)) : .queue(QueueAnswer(.waitCancelled(found: false))),
                    node
                )
                return
            }
            request = operation.cancellation(of: id)
        }
        let answered = process.whileAlive { [unowned self] in complete(position, $0, node) }
        if operation.outgoing == nil, operation.target == nil {
            let call = connection.caller.submit(request, as: "LOCK") {
                if case .lock(let response) = $0 { answered(response) }
            }
            operations[position].cancel = { connection.caller.cancel(call) }
        } else {
            // These clients play the part of `QueueService`, so that they can send a lane what that never would.
            let handle = connection.port.submit(
                request,
                to: ShardID(UInt16(operation.shard)),
                timeout: nil,
                completion: answered
            )
            operations[position].cancel = { connection.port.cancel(handle) }
        }
        operations[position].requestID = process.lastRequest
        if let id = process.lastRequest, !request.isMutation {
            checkers.reads.begins(id, shard: operation.shard, floor: operation.floor)
        }
    }

    // MARK: And back

    private func complete(_ position: Int, _ response: Response, _ node: SimNode) {
        trace.note(10, UInt64(position), UInt64(node.index))
        checkReply(response, to: operations[position])
        answer(position, .response(response))
    }

    private func answer(_ position: Int, _ answer: ClientAnswer) {
        operations[position].cancel = nil
        queue.schedule(.clientAnswer(operation: position, answer), at: now + clientLatency())
    }

    /// The node died: its connections are reset.
    func loseOperations(on node: SimNode) {
        for client in clients.indices {
            for position in clients[client].outstanding where operations[position].node == node.index {
                answer(position, .connectionLost)
            }
        }
    }

    /// An answer says what the log says.
    private func checkReply(_ response: Response, to operation: Operation) {
        if case .queue(let answer) = response { return checkReply(answer, to: operation) }
        guard let id = operation.requestID, case .lock(let reply) = response,
            case .lock = operation.request
        else { return }
        if let witnessed = checkers.witnesses[operation.shard].response(to: id) {
            violations.expect(
                witnessed == reply,
                .replies,
                "request \(id) of shard \(operation.shard) was answered \(reply), the log says \(witnessed)"
            )
        } else if case .refused(.invalid) = reply {
            // Refused before it reached the log.
        } else {
            violations.report(
                .replies,
                "request \(id) of shard \(operation.shard) was answered \(reply) before anybody committed it"
            )
        }
    }

    private func checkReply(_ answer: QueueAnswer, to operation: Operation) {
        checkBodies(answer, operation)
        if case .queue(.settle(let settle)) = operation.request, settle.settlement == .ack {
            checkAck(settle, answer.response, operation)
        }
        guard let id = operation.requestID, operation.request.isMutation else { return }
        if let witnessed = checkers.witnesses[operation.shard].answer(to: id) {
            violations.expect(
                witnessed == .queue(answer.response),
                .replies,
                "request \(id) of shard \(operation.shard) was answered \(answer.response), the log says \(witnessed)"
            )
            return
        }
        switch answer.response {
        case .refused(.invalid), .refused(.emptyBody), .refused(.tooLarge):
            // Refused before it reached the log.
            break
        default:
            violations.report(
                .replies,
                "request \(id) of shard \(operation.shard) was answered \(answer.response) before anybody "
                    + "committed it"
            )
        }
    }

    func answered(_ position: Int, _ answer: ClientAnswer) {
        let client = operations[position].client
        if clients[client].pausedUntil > now {
            queue.schedule(.clientAnswer(operation: position, answer), at: clients[client].pausedUntil)
            return
        }
        guard isWitnessed, !operations[position].isAnswered else { return }
        close(position)
        if case .connectionLost = answer { moveAway(client) }
        digest(answer, position)
    }

    /// The operation is over for its client.
    private func close(_ position: Int) {
        let operation = operations[position]
        operations[position].answeredAt = now
        let client = operation.client
        if let place = clients[client].outstanding.firstIndex(of: position) {
            clients[client].outstanding.remove(at: place)
        }
        if let session = operation.session, operation.kind != .renew {
            clients[client].sessions[session].outstanding -= 1
        }
    }

    /// Connects to another node.
    func moveAway(_ client: Int) {
        let step = 1 + Int(clients[client].random.below(UInt64(present.count - 1)))
        let place = present.firstIndex(of: clients[client].node) ?? 0
        clients[client].node = present[(place + step) % present.count]
    }

    /// The client has waited long enough for this node: whatever it asked there may or may not be done.
    func abandonNode(_ client: Int) {
        let old = clients[client].node
        moveAway(client)
        for position in clients[client].outstanding where operations[position].node == old {
            let node = nodes[old]
            queue.schedule(
                .clientCancel(node: old, incarnation: node.incarnation, operation: position),
                at: now + clientLatency()
            )
            close(position)
            digest(.connectionLost, position)
        }
    }
}

extension Operation {
    /// Takes the wait of this request out of its wait queue.
    func cancellation(of id: RequestID) -> Request {
        if case .queue = request { .queue(.cancelWait(id)) } else { .lock(.cancel(id)) }
    }
}

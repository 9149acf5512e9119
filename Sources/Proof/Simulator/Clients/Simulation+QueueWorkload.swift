// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica

/// What clients of queues do when they wake up.
extension Simulation {
    func wakeAgent(_ client: Int) {
        for consumer in agent(client).active { tend(client, consumer: consumer) }
        giveUpOnSilence(client)
        if phase == .healing {
            retireAgent(client)
        } else if now >= clients[client].nextThink {
            actOnQueues(client)
            clients[client].nextThink =
                now + clients[client].random.interval(from: swarm.queues.thinkMin, to: swarm.queues.thinkMax)
        }
        queue.schedule(.client(client), at: nextAgentWake(client))
    }

    func agent(_ client: Int) -> QueueAgent {
        guard let agent = clients[client].agent else { invariantFailure("a client of locks is asked about queues") }
        return agent
    }

    private func nextAgentWake(_ client: Int) -> WorldTime {
        var wake = phase == .healing ? now + .milliseconds(100) : max(clients[client].nextThink, now + .milliseconds(1))
        let local = clients[client].clock.local(now)
        for position in agent(client).active {
            let consumer = agent(client).consumers[position]
            guard consumer.phase == .live, !consumer.isAbandoned else { continue }
            let due = consumer.nextRenewal.since(local)
            wake = min(wake, now + max(clients[client].clock.worldInterval(due), .milliseconds(5)))
        }
        return wake
    }

    /// Renews and resumes in time, and notices that it is too late.
    private func tend(_ client: Int, consumer position: Int) {
        let consumer = agent(client).consumers[position]
        guard consumer.phase == .live else { return }
        let local = clients[client].clock.local(now)
        if local >= consumer.believedUntil { return endConsumer(client, position) }
        guard !consumer.isAbandoned else { return }
        if consumer.mustResume && phase == .chaos { return resume(client, position) }
        guard !consumer.isRenewing, local >= consumer.nextRenewal else { return }
        clients[client].agent?.consumers[position].isRenewing = true
        send(.renewConsumer(consumer.open.id), client, shard: consumer.shard, .renew(consumer: position))
    }

    func endConsumer(_ client: Int, _ position: Int) {
        clients[client].agent?.consumers[position].phase = .ended
        clients[client].agent?.active.removeAll { $0 == position }
        for held in agent(client).held where held.consumer == position {
            clients[client].agent?.remember(spent: held.lane, held.receipt)
        }
        clients[client].agent?.held.removeAll { $0.consumer == position }
    }

    // MARK: Choosing

    private func actOnQueues(_ client: Int) {
        switch clients[client].random.pick(weights: swarm.queues.workload.weights) {
        case 0: publish(client)
        case 1: receive(client)
        case 2: settleSome(client)
        case 3: openConsumer(client)
        case 4: closeSome(client)
        case 5: abandonSome(client)
        case 6: if let consumer = someConsumer(client, in: nil) { resume(client, consumer) }
        case 7: cancelSomeWait(client)
        case 8: cancelSomeMessage(client)
        case 9: if let lane = someLane(client) { ask(client, lane, .purge(lanes.all[lane].name)) }
        case 10: pauseOrResume(client)
        case 11: redriveSome(client)
        case 12: change(client)
        case 13: read(client)
        default: sendNonsense(client)
        }
    }

    func draw(_ client: Int, _ bound: Int) -> Int { Int(clients[client].random.below(UInt64(bound))) }

    func chance(_ client: Int, _ percent: UInt64) -> Bool { clients[client].random.below(100) < percent }

    /// A lane that is declared; else declares the one that was drawn. Now and then a publisher trusts in defaults.
    func someLane(_ client: Int) -> Int? { ready(draw(client, lanes.all.count), client) }

    private func ready(_ lane: Int, _ client: Int) -> Int? {
        if agent(client).isDeclared[lane] { return lane }
        let isAsked = clients[client].outstanding.contains { position in
            if case .queue(.declare(let name, _)) = operations[position].request {
                name == lanes.all[lane].name
            } else {
                false
            }
        }
        if !isAsked { ask(client, lane, .declare(lanes.all[lane].name, lanes.all[lane].settings)) }
        return nil
    }

    func someConsumer(_ client: Int, in shard: Int?) -> Int? {
        let live = agent(client).active.filter {
            let consumer = agent(client).consumers[$0]
            return consumer.phase == .live && !consumer.isAbandoned && !consumer.mustResume
                && (shard == nil || consumer.shard == shard)
        }
        return live.isEmpty ? nil : live[draw(client, live.count)]
    }

    @discardableResult
    func send(_ request: Request, _ client: Int, shard: Int, _ outgoing: QueueRequestPurpose, attempt: Int = 1) -> Int {
        send(request, .queue, client: client, session: nil, shard: shard, attempt: attempt, outgoing: outgoing)
    }

    func ask(_ client: Int, _ lane: Int, _ command: QueueCommand) {
        send(.queue(command), client, shard: lanes.all[lane].shard, .other(lane: lane))
    }

    // MARK: Publishing

    private func publish(_ client: Int) {
        let workload = swarm.queues.workload
        let number = draw(client, lanes.queueCount)
        let key: Name = chance(client, workload.keyed) ? lanes.keys[draw(client, lanes.keys.count)] : ""
        let lane =
            key.byteCount > 0
            ? lanes.lane(ofQueue: number, key: key)
            : lanes.lane(ofQueue: number, turn: clients[client].random.below(64))
        let declares = !agent(client).isDeclared[lane] && chance(client, 5)
        guard declares || ready(lane, client) != nil else { return }
        let shard = lanes.all[lane].shard
        if let known = checkers.queues[shard].lane(lanes.all[lane].name),
            checkers.queues[shard].lanes[known].live.count >= swarm.queues.backlog
        {
            return
        }
        let count = chance(client, 80) ? 1 : 2 + draw(client, 5)
        var publish = Publish(
            queue: lanes.all[lane].name,
            messages: (0..<count).map { _ in drawMessage(client, key, shard) },
            declares: declares,
            lanes: declares || chance(client, 20) ? 0 : agent(client).laneCounts[lane]
        )
        if chance(client, workload.sequenced) {
            let sequence = agent(client).sequences[lane] + 1
            clients[client].agent?.sequences[lane] = sequence
            publish.producer = ProducerSequence(producer: agent(client).producer, sequence: sequence)
        }
        if chance(client, workload.guarded) {
            // Whoever proposes a guarded publish has asked the lock's shard before; half of them were too late.
            let isStale = chance(client, 50)
            publish.guardedBy = LockGuard(namespace: "default", name: "lock0", token: 1, isStale: isStale)
        }
        publish.isRun = count > 3 && publish.producer == nil && publish.guardedBy == nil
        send(.queue(.publish(publish)), client, shard: shard, .publish(lane: lane))
    }

    private func drawMessage(_ client: Int, _ key: Name, _ shard: Int) -> PublishMessage {
        let workload = swarm.queues.workload
        var message = PublishMessage(body: drawBody(client), key: key)
        if chance(client, workload.prioritised) { message.priority = [1, 4, 9][draw(client, 3)] }
        if chance(client, workload.tenants) { message.tenant = lanes.tenants[draw(client, lanes.tenants.count)] }
        if chance(client, workload.named) { message.dedup = lanes.dedups[draw(client, lanes.dedups.count)] }
        if chance(client, workload.mortal) { message.ttlMilliseconds = 200 + clients[client].random.below(4_000) }
        if chance(client, 10) {
            message.headers = [MessageHeader(name: "n", value: [0, 255, UInt8(truncatingIfNeeded: client)])]
        }
        guard chance(client, workload.delayed) else { return message }
        let milliseconds = clients[client].random.below(3_000)
        switch draw(client, 8) {
        case 0, 1: message.schedule = .at(stamp: checkers.witnesses[shard].state.stamp + milliseconds)
        case 2: message.schedule = .after(milliseconds: Int64(600_000 + milliseconds))
        default: message.schedule = .after(milliseconds: Int64(milliseconds))
        }
        return message
    }

    /// No two are the same, and every third byte is zero.
    private func drawBody(_ client: Int) -> [UInt8] {
        let number = agent(client).bodies + 1
        clients[client].agent?.bodies = number
        var body = withUnsafeBytes(of: (UInt64(client) << 48 | number).littleEndian) { Array($0) }
        var pattern = SeededRandom(seed: UInt64(client) << 48 | number)
        let length = chance(client, 4) ? 600 : draw(client, 40)
        for place in 0..<length { body.append(place % 3 == 0 ? 0 : UInt8(truncatingIfNeeded: pattern.next())) }
        return body
    }

    // MARK: Receiving

    private func receive(_ client: Int) {
        guard let lane = someLane(client) else { return }
        let shard = lanes.all[lane].shard
        let consumer =
            chance(client, swarm.queues.workload.withConsumer) ? someConsumer(client, in: shard) : nil
        let isWaiting = clients[client].outstanding.contains {
            if case .receive(lane, _) = operations[$0].outgoing { operations[$0].request.mayWait } else { false }
        }
        let waits = !isWaiting && chance(client, swarm.queues.workload.waits)
        let needsLease = lanes.all[lane].isDeadLetter || chance(client, 40)
        let receive = Receive(
            queue: lanes.all[lane].name,
            consumer: consumer.map { agent(client).consumers[$0].open.id } ?? "",
            count: 1 + clients[client].random.below(8),
            maxBytes: chance(client, 20) ? 50 + clients[client].random.below(400) : 0,
            leaseMilliseconds: needsLease ? 300 + clients[client].random.below(3_000) : 0,
            waitMilliseconds: waits ? 100 + clients[client].random.below(3_000) : 0,
            lanes: chance(client, 50) ? agent(client).laneCounts[lane] : 0
        )
        send(.queue(.receive(receive)), client, shard: shard, .receive(lane: lane, consumer: consumer))
    }

    private func cancelSomeWait(_ client: Int) {
        let waiting = clients[client].outstanding.first {
            operations[$0].request.mayWait && operations[$0].node == clients[client].node
        }
        guard let waiting, case .receive(let lane, _) = operations[waiting].outgoing else { return }
        send(
            operations[waiting].request,
            .cancel,
            client: client,
            session: nil,
            shard: operations[waiting].shard,
            target: waiting,
            outgoing: .other(lane: lane)
        )
    }

    // MARK: Settling

    private func settleSome(_ client: Int) {
        let agent = agent(client)
        if !agent.spent.isEmpty, chance(client, swarm.queues.isApart ? 20 : 6) {
            let spent = agent.spent[draw(client, agent.spent.count)]
            return sendSettle([spent.receipt], spent.lane, drawSettlement(client), client)
        }
        let free = agent.held.indices.filter { !agent.held[$0].isBusy }
        guard !free.isEmpty else { return }
        let lane = agent.held[free[draw(client, free.count)]].lane
        let several = chance(client, 70)
        let settlement = drawSettlement(client)
        var receipts: [Receipt] = []
        for position in free where agent.held[position].lane == lane && (several || receipts.isEmpty) {
            receipts.append(agent.held[position].receipt)
            clients[client].agent?.held[position].isBusy = true
            clients[client].agent?.held[position].isRelied = false
        }
        guard settlement == .ack, !several else { return sendSettle(receipts, lane, settlement, client) }
        // A client that pipelines sends them one by one, and the router gathers those that arrive together.
        let spent = agent.spent.last { $0.lane == lane }.map { [$0.receipt] } ?? []
        for receipt in receipts + spent { sendSettle([receipt], lane, .ack, client) }
    }

    func sendSettle(_ receipts: [Receipt], _ lane: Int, _ settlement: Settlement, _ client: Int) {
        let settle = Settle(queue: lanes.all[lane].name, receipts: receipts, settlement: settlement)
        send(.queue(.settle(settle)), client, shard: lanes.all[lane].shard, .settle(lane: lane))
    }

    private func drawSettlement(_ client: Int) -> Settlement {
        let workload = swarm.queues.workload
        let value = clients[client].random.below(100)
        let delay = chance(client, 50) ? 0 : Int64(clients[client].random.below(2_000))
        if swarm.queues.isApart, chance(client, 25) { return value < 40 ? .remove : .hold(milliseconds: UInt64(delay)) }
        if value < workload.acks { return .ack }
        if value < workload.acks + workload.nacks { return .nack(delayMilliseconds: delay, reason: "failed") }
        switch draw(client, 3) {
        case 0: return .giveBack(delayMilliseconds: delay)
        case 1: return .extend(leaseMilliseconds: 500 + clients[client].random.below(3_000))
        default: return .reject(reason: "unreadable")
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// The first loop carries questions and answers between nodes. Each open question belongs to a connection, so the
/// limit of connections bounds them.
struct OpenQuestions {
    /// It starts anywhere, so that an answer meant for the process before a restart fits no question.
    fileprivate var ticket: UInt64
    fileprivate var waiting: [UInt64: @Sendable ([UInt8]) -> Void] = [:]
    weak var administrator: NodeAdministrator?

    init(random: RandomSource) { ticket = random.number(in: 0..<1 << 48) }

    mutating func finish(_ ticket: UInt64, with payload: [UInt8]) {
        waiting.removeValue(forKey: ticket)?(payload)
    }
}

extension ShardLoop {
    func canAsk(_ node: NodeID) -> Bool { node == context.node || peerVersions[node] != nil }
}

extension NodeContext {
    /// Any thread may call it. The answer is empty if the peer is gone or too slow.
    func ask(
        _ node: NodeID,
        _ question: PeerQuestion,
        within timeout: Interval? = nil,
        completion: @escaping @Sendable ([UInt8]) -> Void
    ) {
        let timeout = timeout ?? question.timeout
        loops[0].post(.perform { $0.upkeep?.send(question, to: node, within: timeout, completion: completion) })
    }

    /// Asks on each new link to the node, for as long as a request may take. The answer is empty if none has come by
    /// then, and nil as soon as the node has neither a lease nor a link.
    func insist(on question: PeerQuestion, at node: NodeID) -> EventLoopFuture<[UInt8]?> {
        let first = loops[0].loop
        let answer = first.makePromise(of: [UInt8]?.self)
        let deadline = first.now + .nanoseconds(Int64(requestTimeout.nanoseconds))
        @Sendable func look(wasLinked: Bool) {
            guard awaitedPeers.contains(node) else { return answer.succeed(nil) }
            guard first.now < deadline else { return answer.succeed([]) }
            let isLinked = addresses.find(node)?.isConnected == true
            if isLinked, !wasLinked { ask(node, question, within: requestTimeout) { answer.succeed($0) } }
            let timer = first.scheduleTask(in: .milliseconds(50)) { look(wasLinked: isLinked) }
            // A loop that ends fails its timers, and a promise must not be left open.
            timer.futureResult.cascadeFailure(to: answer)
            answer.futureResult.whenComplete { _ in timer.cancel() }
        }
        look(wasLinked: false)
        return answer.futureResult
    }
}

extension NodeUpkeep {
    fileprivate func send(
        _ question: PeerQuestion,
        to node: NodeID,
        within timeout: Interval,
        completion: @escaping @Sendable ([UInt8]) -> Void
    ) {
        guard loop.peerVersions[node] != nil else { return completion([]) }
        questions.ticket += 1
        let ticket = questions.ticket
        questions.waiting[ticket] = completion
        loop.eventLoop.scheduleTask(in: .nanoseconds(Int64(timeout.nanoseconds))) {}
            .futureResult.whenComplete { [loop] _ in loop.upkeep?.questions.finish(ticket, with: []) }
        loop.enqueue(.question(ticket: ticket, question.payload), to: node)
        loop.scheduleTurn()
    }

    func answerQuestion(_ payload: [UInt8], ticket: UInt64, from node: NodeID) {
        let reply = loop.onThisLoop { self.sendAnswer($0, ticket: ticket, to: node) }
        guard let question = PeerQuestion(payload: payload) else { return reply([]) }
        if case .echo = question { return reply([]) }
        if case .bodies(let shard, let ids) = question {
            return context.loop(ofShard: shard).post(.perform { $0.readBodies(ids, of: shard) { reply($0.payload) } })
        }
        guard let administrator = questions.administrator else { return reply([]) }
        Task { reply(await administrator.answer(question)) }
    }

    private func sendAnswer(_ payload: [UInt8], ticket: UInt64, to node: NodeID) {
        guard loop.canAsk(node) else { return }
        loop.enqueue(.answer(ticket: ticket, payload), to: node)
        loop.scheduleTurn()
    }
}

extension NodeAdministrator {
    /// Puts each question to its node, which may be this one, and returns the answers that came in time.
    func ask<Answer: ByteCodable>(_ questions: [(NodeID, PeerQuestion)]) async -> [NodeID: Answer] {
        let first = context.loops[0]
        let pending = questions.filter { $0.0 != context.node }.map { node, question in
            let promise = first.loop.makePromise(of: [UInt8].self)
            context.ask(node, question) { promise.succeed($0) }
            return (node, promise.futureResult)
        }
        var payloads: [NodeID: [UInt8]] = [:]
        for (node, question) in questions where node == context.node { payloads[node] = await answer(question) }
        for (node, future) in pending { payloads[node] = try? await future.get() }
        return payloads.compactMapValues { Answer(payload: $0) }
    }

    fileprivate func answer(_ question: PeerQuestion) async -> [UInt8] {
        switch question {
        case .report: await report().payload
        case .findLocks(let search, let shards): await findOwnLocks(search, in: shards).payload
        case .drain(let isDrained): await drainSelf(isDrained).payload
        case .assignLeader(let shard, let target): await yieldLeadership(of: shard, to: target).payload
        case .leads: await ownLeads().payload
        case .largestKeys: await largestOwnKeys().payload
        case .activity(let question): context.onActivity(question)
        // Only peers ask for these, and the loops answer them.
        case .bodies, .echo: []
        }
    }
}

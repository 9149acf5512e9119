// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclinePrimitives
import SynclineReplica

/// The first loop carries questions and answers between nodes. Each open question belongs to an HTTP request, so the
/// limit of connections bounds them.
struct OpenQuestions {
    /// It starts anywhere, so that an answer meant for the process before a restart fits no question.
    fileprivate var ticket = UInt64.random(in: 0..<1 << 48)
    fileprivate var waiting: [UInt64: EventLoopPromise<[UInt8]>] = [:]
    weak var administrator: NodeAdministrator?

    mutating func finish(_ ticket: UInt64, with payload: [UInt8]) {
        waiting.removeValue(forKey: ticket)?.succeed(payload)
    }
}

extension ShardLoop {
    /// An older node would close the link on a message that it does not know.
    func canAsk(_ node: NodeID) -> Bool {
        node == context.node || peerVersions.supports(.questions, at: node)
    }

    /// The answer is empty if the peer is gone, too old or too slow.
    func ask(_ node: NodeID, _ question: PeerQuestion) -> EventLoopFuture<[UInt8]> {
        guard let upkeep, peerVersions.supports(question.requiredFeature, at: node) else {
            return loop.makeSucceededFuture([])
        }
        return upkeep.send(question, to: node)
    }
}

extension NodeUpkeep {
    fileprivate func send(_ question: PeerQuestion, to node: NodeID) -> EventLoopFuture<[UInt8]> {
        questions.ticket += 1
        let ticket = questions.ticket
        let promise = loop.eventLoop.makePromise(of: [UInt8].self)
        questions.waiting[ticket] = promise
        loop.eventLoop.scheduleTask(in: .nanoseconds(Int64(question.timeout.nanoseconds))) {}
            .futureResult.whenComplete { [loop] _ in loop.upkeep?.questions.finish(ticket, with: []) }
        loop.enqueue(.question(ticket: ticket, question.payload), to: node)
        loop.scheduleTurn()
        return promise.futureResult
    }

    func answerQuestion(_ payload: [UInt8], ticket: UInt64, from node: NodeID) {
        guard let administrator = questions.administrator, let question = PeerQuestion(payload: payload) else {
            return sendAnswer([], ticket: ticket, to: node)
        }
        Task { [loop] in
            let answer = await administrator.answer(question)
            loop.post(.perform { $0.upkeep?.sendAnswer(answer, ticket: ticket, to: node) })
        }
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
            (node, first.loop.flatSubmit { first.ask(node, question) })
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
        case .bodies(let shard, let ids): (try? await Healer(context: context).bodies(ids, of: shard))?.payload ?? []
        }
    }
}

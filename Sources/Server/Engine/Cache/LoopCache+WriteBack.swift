// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclinePlacementCore
package import SynclinePorts
package import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// `CACHE.FLUSH` and `CACHE.EVICT`.
extension LoopCache {
    private static let pollInterval = TimeAmount.milliseconds(5)

    // MARK: This node's lines

    func flush(everywhere: Bool, completion: @escaping (Result<Int, CacheFailure>) -> Void) {
        let limit = loop.router.configuration.requestTimeout
        if everywhere { return flushEverywhere(within: limit, completion) }
        flush(within: limit, completion: completion)
    }

    package func flush(within limit: Interval, completion: @escaping (Result<Int, CacheFailure>) -> Void) {
        flushOwn(within: limit) { report in
            guard report.left > 0 else { return completion(.success(report.lines)) }
            let reason = "\(report.left) of \(report.lines) lines could not be written back in time"
            completion(.failure(report.left < report.lines ? .partly(reason: reason) : .unavailable(reason: reason)))
        }
    }

    func flushOwn(within limit: Interval, _ completion: @escaping (CacheFlushReport) -> Void) {
        let now = clock.now()
        // What is written from now on is not waited for: writers that never rest would never let it end.
        let mark = CacheRequestor.flushMark(now)
        let lines = cache.stripes.reduce(0) { sum, stripe in sum + stripe.requestor.withLock { $0.unloggedCount } }
        waitForFlush(lines, mark, now + limit, completion)
    }

    private func waitForFlush(
        _ lines: Int,
        _ mark: UInt32,
        _ deadline: Instant,
        _ completion: @escaping (CacheFlushReport) -> Void
    ) {
        let open = cache.stripes.filter { stripe in stripe.requestor.withLock { $0.hasUnlogged(through: mark) } }
        if open.isEmpty { return completion(CacheFlushReport(lines: lines, left: 0)) }
        guard clock.now() < deadline else {
            let left = open.reduce(0) { sum, stripe in sum + stripe.requestor.withLock { $0.unloggedCount } }
            return completion(CacheFlushReport(lines: max(lines, 1), left: max(1, min(left, lines))))
        }
        for stripe in open {
            onOwner(of: stripe) { cache in
                cache.step(stripe) { $0.flush(now: cache.clock.now(), through: mark, into: &$1) }
            }
        }
        loop.loop.assumeIsolated().scheduleTask(in: Self.pollInterval) {
            self.waitForFlush(lines, mark, deadline, completion)
        }
    }

    private func onOwner(of stripe: CacheStripe, _ body: @escaping @Sendable (LoopCache) -> Void) {
        let owner = owner(stripe.shard)
        if owner === loop { return body(self) }
        owner.post(.perform { body($0.cache) })
    }

    // MARK: Those of all nodes

    /// Nodes answer a little before their asker stops waiting.
    private static let answerTime = Interval.milliseconds(300)

    private func flushEverywhere(within limit: Interval, _ completion: @escaping (Result<Int, CacheFailure>) -> Void) {
        let context = loop.context
        let (members, deadline) = (context.map.nodes, clock.now() + limit)
        let poll = NodePolls<CacheFlushReport>.Poll(waiting: Set(members.map(\.id)), deadline: deadline) { reports in
            completion(FlushQuery.result(members.map { (name: $0.name, report: reports[$0.id]) }))
        }
        let ticket = flushes.begin(poll, on: loop)
        let share = limit > Self.answerTime * 2 ? limit - Self.answerTime : limit / 2
        for node in members.map(\.id) where node != context.node {
            loop.enqueue(.flushLines(ticket: ticket, within: share.milliseconds), to: node)
        }
        loop.scheduleTurn()
        flushOwn(within: share) { self.flushes.note($0, ticket, from: context.node)?.end() }
    }

    // MARK: Dropping a line

    func evict(_ key: CacheKey, completion: @escaping (Result<Bool, CacheFailure>) -> Void) {
        evict(key, clock.now() + loop.router.configuration.requestTimeout, completion)
    }

    /// A line that is being written is not released in the middle: it is tried again.
    private func evict(
        _ key: CacheKey,
        _ deadline: Instant,
        _ completion: @escaping (Result<Bool, CacheFailure>) -> Void
    ) {
        let token = callers.insert { result in
            switch result {
            case .written(let answer, _): return completion(.success(answer == .done))
            case .read, .run: invariantFailure("an eviction was answered as something else")
            case .failed(let failure):
                guard self.clock.now() < deadline else { return completion(.failure(CacheFailure(failure))) }
                self.loop.loop.assumeIsolated().scheduleTask(in: Self.pollInterval) {
                    self.evict(key, deadline, completion)
                }
            }
        }
        let stripe = stripe(key.hash)
        let origin = loop
        onOwner(of: stripe) { cache in
            let result = cache.evictNow(key, stripe)
            if cache.loop === origin {
                cache.callers.remove(token)?(result)
            } else {
                origin.post(.perform { $0.cache.callers.remove(token)?(result) })
            }
        }
    }

    private func evictNow(_ key: CacheKey, _ stripe: CacheStripe) -> CacheCallResult {
        var result = CacheCallResult.written(.notDone, .zero)
        step(stripe) { requestor, effects in
            guard let slot = requestor.lines.find(key) else { return }
            guard !requestor.isWriting(key) else {
                result = .failed(.busy(reason: "a write of the key is under way"))
                return
            }
            result = .written(.done, .zero)
            requestor.evict(slot, now: clock.now(), into: &effects)
            requestor.sendHints(into: &effects)
        }
        return result
    }
}

/// Sums up the answers to `CACHE.FLUSH ALL`.
enum FlushQuery {

    /// - Parameter nodes: all of them; nil: it did not answer.
    static func result(_ nodes: [(name: String, report: CacheFlushReport?)]) -> Result<Int, CacheFailure> {
        let lines = nodes.reduce(0) { $0 + ($1.report?.lines ?? 0) }
        let left = nodes.reduce(0) { $0 + ($1.report?.left ?? 0) }
        let silent = nodes.filter { $0.report == nil }.map(\.name)
        let late = nodes.filter { $0.report?.left ?? 0 > 0 }.map { "\($0.name) (\($0.report?.left ?? 0) lines)" }
        guard !silent.isEmpty || !late.isEmpty else { return .success(lines) }
        var reasons: [String] = []
        if !silent.isEmpty { reasons.append("there was no answer in time from \(silent.joined(separator: ", "))") }
        if !late.isEmpty { reasons.append("not all was written back in time by \(late.joined(separator: ", "))") }
        return .failure(
            .partly(reason: "\(lines - left) lines were written back; \(reasons.joined(separator: "; "))")
        )
    }
}

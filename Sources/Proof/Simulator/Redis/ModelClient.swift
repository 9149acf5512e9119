// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRedisCommands
import SynclineServices

/// A client that sends all of Redis' data commands. Nobody else writes its keys, so its model predicts every reply.
final class ModelClient {
    /// A FLUSHDB without an outcome may take effect at any time, so the client then moves to another pair of databases.
    private static let databasePairs = 3

    private unowned let users: RedisUsers
    private let index: Int
    private var drawer: BatchDrawer
    private var model = KeyModel()
    /// The states that the keys may have after a call without an outcome.
    private var candidates: [KeyModel] = []
    /// The number of times that it has given up its keys, and when it last did.
    private var generation = 0
    private var generationBegan = WorldTime.zero
    private var pair = 0
    /// Whether it has read all its keys since the faults have ended.
    private(set) var hasFinished = false

    init(index: Int, among users: RedisUsers, seed: UInt64) {
        self.index = index
        self.users = users
        let makesLarge = users.world.swarm.hasWideWindows && users.world.swarm.maxUncommittedBytes > 1 << 20
        drawer = BatchDrawer(commands: CommandDrawer(random: SeededRandom(seed: seed), makesLarge: makesLarge))
    }

    private var world: Simulation { users.world }
    private var names: [String] { (0..<4).map { "g\(generation).\($0)" } }

    func act() {
        users.think { [unowned self] call in
            let first = 1 + 2 * (index * Self.databasePairs + pair)
            let side = users.random.chance(1, in: 8) ? 1 : 0
            let scope = CommandDrawer.Scope(
                names: names,
                database: CacheDatabase.all[first + side],
                otherDatabase: CacheDatabase.all[first + 1 - side],
                now: call.wallTime,
                mayNameDates: !world.swarm.faults.contains(.clocksBehind) && call.process.knowsDate
            )
            model.now = UInt64(call.wallTime)
            drawer.forbidden =
                (users.mayFlushAll ? [] : ["FLUSHALL"]) + (pair + 1 < Self.databasePairs ? [] : ["FLUSHDB"])
            drawer.unserved = users.unserved
            drawer.isFaultUnderWay = world.nemesis.activeCount > 0
            let isLast = world.phase == .healing
            // A member that is put back may create its key anew, without a time to live.
            call.batches =
                isLast || !candidates.isEmpty || users.random.chance(1, in: 10)
                ? [BatchDrawer.survey(of: scope, showsTime: candidates.isEmpty, context: call.context)]
                : drawer.draw(in: scope, on: model, context: call.context)
            guard !call.batches.isEmpty else { return act() }
            users.makeCopy(of: CacheKey(Array(drawer.commands.pick(names).utf8), in: scope.database))
            users.send(call) { [unowned self] call in
                if candidates.isEmpty { judge(call) } else { resolve(by: call) }
                hasFinished = isLast && CallOutcome(of: call.results[0]) == .done
                if !hasFinished { act() }
            }
        }
    }

    private func difference(at place: Int, of call: RedisCall, on model: inout KeyModel) -> String? {
        let judge = ReplyJudge(
            encoder: call.context.encoder,
            names: names,
            knowsAllKeys: generation == 0,
            shortfall: Int64(world.now.since(call.began).milliseconds + users.clockGain(since: generationBegan)),
            dateLead: world.checkers.times.map(\.dateLead).max() ?? 0,
            keepsDates: !users.hasWildClocks && world.now.since(call.began) < .milliseconds(5_000)
        )
        return call.results[place].flatMap { judge.difference(in: $0, to: call.batches[place], on: &model) }
    }

    private func judge(_ call: RedisCall) {
        for (place, batch) in call.batches.enumerated() {
            let outcome = CallOutcome(of: call.results[place])
            world.noteWorld(
                "Redis client \(index) at node \(call.process.node.index) since \(call.began): \(outcome), \(batch)"
            )
            switch outcome {
            case .notDone: break
            case .unknown: return doubt(call.batches[place...])
            case .done:
                if let text = difference(at: place, of: call, on: &model) {
                    world.violations.report(.commandReplies, "in \(batch) of client \(index), \(text)")
                }
                users.noteSuccesses(at: place, of: call)
            }
        }
    }

    private func doubt(_ batches: ArraySlice<RedisBatch>) {
        if batches.contains(where: \.isFlush) { pair += 1 }
        guard batches.allSatisfy({ $0.isAtomic && ($0.origin != .connection || $0.isPipelined || batches.count == 1) })
        else {
            return beginAnew()
        }
        // The node may have lacked any of the scripts.
        candidates = [model]
        for batch in batches where !batch.fails {
            for var state in candidates {
                for step in batch.steps { _ = state.perform(step.command.request) }
                candidates.append(state)
            }
        }
    }

    /// The doubtful call may still take effect after this survey, so the keys are given up in any case.
    private func resolve(by survey: RedisCall) {
        guard CallOutcome(of: survey.results[0]) == .done else { return }
        let differences = candidates.indices.compactMap { difference(at: 0, of: survey, on: &candidates[$0]) }
        world.violations.expect(
            differences.count < candidates.count,
            .commandReplies,
            "a call of client \(index) is done in part: \(differences)"
        )
        world.probes.hit(.doubtResolved)
        beginAnew()
    }

    private func beginAnew() {
        generation += 1
        generationBegan = world.now
        model = KeyModel()
        candidates = []
    }
}

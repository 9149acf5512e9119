// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRedisCommands
import SynclineServices

/// Draws what one client sends next: a command, a pipeline, or transactions and scripts.
struct BatchDrawer {
    private static let rows = FixedContext.dataCommands.filter { !$0.flags.contains(.runsScript) && $0.name != "WATCH" }

    var commands: CommandDrawer
    /// The commands that it must not send at present.
    var forbidden: [String] = []
    /// The commands that have not succeeded yet, which chance alone would seldom exhaust.
    var unserved: [String] = []
    var isFaultUnderWay = false
    private var hasFlushed = false
    /// The rows of the present phase. Commands meet each other far more often if there are few.
    private var favourites: [Command] = []
    /// The keys as they will be if all that was drawn succeeds.
    private var draft = KeyModel()

    init(commands: CommandDrawer) { self.commands = commands }

    mutating func draw(in scope: CommandDrawer.Scope, on model: KeyModel, context: FixedContext) -> [RedisBatch] {
        if favourites.isEmpty || chance(in: 12) { chooseFavourites() }
        draft = model
        if let words = flushOrRefill(of: scope), let step = context.step(words, in: scope.database) {
            return [RedisBatch([step], from: .connection)]
        }
        let count = chance(in: 3) ? commands.pick([2, 3, 4]) : 1
        guard chance(in: 2) else {
            return (0..<count).compactMap { _ in
                count > 1 && chance(in: 2)
                    ? pipelined(in: scope, context: context)
                    : transaction(in: scope, context: context, mayWatch: count == 1)
            }
        }
        return (0..<count).compactMap { _ in
            // A connection lets only such writes overlap.
            step(in: scope, from: .connection, context: context) { if case .write = $0 { true } else { count == 1 } }
                .map { RedisBatch([$0], from: .connection) }
        }
    }

    /// Returns a transaction that reads all that the keys hold.
    static func survey(of scope: CommandDrawer.Scope, showsTime: Bool, context: FixedContext) -> RedisBatch {
        let reads =
            [
                ["GET"], ["HGETALL"], ["SMEMBERS"], ["ZRANGE", "0", "-1", "WITHSCORES"], ["LRANGE", "0", "-1"],
                ["XRANGE", "-", "+"],
            ]
            + (showsTime ? [["PTTL"]] : [])
        let words = scope.names.flatMap { name in
            reads.map { [$0[0], name] + $0.dropFirst() } + [["XINFO", "STREAM", name, "FULL"]]
        }
        let steps = [scope.database, scope.otherDatabase].flatMap { database in
            words.compactMap { context.step($0, in: database, from: .multi) }
        }
        return RedisBatch(steps, from: .multi)
    }

    private mutating func chance(in count: UInt64) -> Bool { commands.random.chance(1, in: count) }

    /// As one row among so many, a flush would seldom meet a fault. The writes behind it show if it runs again.
    private mutating func flushOrRefill(of scope: CommandDrawer.Scope) -> [String]? {
        if exchange(&hasFlushed, with: false) { return ["MSET"] + scope.names.prefix(2).flatMap { [$0, "7"] } }
        // Most commands of consumer groups fail without one.
        if favourites.contains(where: { $0.syntax.contains("group") }), chance(in: 6) {
            return ["XGROUP", "CREATE", commands.pick(scope.names), "g", "0", "MKSTREAM"]
        }
        let name = forbidden.contains("FLUSHALL") || chance(in: 2) ? "FLUSHDB" : "FLUSHALL"
        hasFlushed = chance(in: isFaultUnderWay ? 12 : 100) && !forbidden.contains(name)
        return hasFlushed ? [name] : nil
    }

    private mutating func chooseFavourites() {
        let creator = commands.pick(Self.rows.filter { $0.flags.contains(.needsRoom) })
        let general = Command.groups.filter { $0.key == "Keys" }.flatMap(\.value)
        // What takes a value from one key to another has the most ways to go wrong.
        let movers = general.filter { $0.syntax.contains("newkey") || $0.syntax.contains("destination") }
        favourites = [creator, commands.pick(movers)]
        for rows in [Self.rows.filter { $0.type == creator.type }, general, Self.rows] {
            for _ in 0..<4 { favourites.append(commands.pick(rows)) }
        }
        let due = Self.rows.filter { unserved.contains($0.name) && $0.type ?? creator.type == creator.type }
        for _ in due.prefix(3) { favourites.append(commands.pick(due)) }
    }

    private mutating func pipelined(in scope: CommandDrawer.Scope, context: FixedContext) -> RedisBatch? {
        guard let step = step(in: scope, from: .connection, context: context, where: { $0.suitsPipeline && !$0.isPop })
        else {
            return nil
        }
        var batch = RedisBatch([step], from: .connection)
        batch.isPipelined = step.command.suitsPipeline
        return batch.isPipelined ? batch : nil
    }

    private mutating func transaction(in scope: CommandDrawer.Scope, context: FixedContext, mayWatch: Bool)
        -> RedisBatch?
    {
        let origin: CommandOrigin = commands.pick([.multi, .multi, .script, .script, .script, .readOnlyScript])
        var steps = (0...commands.random.below(8)).compactMap { _ in
            step(in: scope, from: origin, context: context) { !$0.isAboutCluster }
        }
        guard !steps.isEmpty else { return nil }
        // Programs remove what they have stored only for a moment, and the removal then meets each kind of change.
        if origin != .readOnlyScript, chance(in: 3),
            let name = commands.pick(steps).words.last(where: scope.names.contains),
            let removal = context.step(["DEL", name], in: scope.database, from: origin)
        {
            _ = draft.perform(removal.command.request)
            steps.append(removal)
        }
        let keys = chance(in: 2) ? [] : scope.names.filter { _ in chance(in: 2) }
        guard origin != .multi else {
            let watch = mayWatch ? context.step(["WATCH"] + keys, in: scope.database) : nil
            return RedisBatch(steps, from: origin, watching: watch)
        }
        var batch = RedisBatch(steps, from: origin)
        batch.frame(declaring: keys, byDigest: chance(in: 3), fails: chance(in: 10)) {
            context.step($0, in: scope.database)
        }
        return batch
    }

    private mutating func step(
        in scope: CommandDrawer.Scope,
        from origin: CommandOrigin,
        context: FixedContext,
        where suits: (CacheRequest) -> Bool
    ) -> RedisBatch.Step? {
        let row = commands.pick(favourites)
        for _ in 0..<6 where !forbidden.contains(row.name) {
            let words = commands.words(of: row, in: scope, on: draft)
            guard let step = context.step(words, in: scope.database, from: origin) else { continue }
            guard scope.mayNameDates || !step.command.request.namesDate else { continue }
            guard suits(step.command.request) else { return nil }
            _ = draft.perform(step.command.request)
            return step
        }
        return nil
    }
}

extension CacheRequest {
    fileprivate var namesDate: Bool {
        if case .write(_, let operation, _) = self { operation.namesDate } else { false }
    }
}

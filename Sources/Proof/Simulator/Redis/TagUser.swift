// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineRedisCommands
import SynclineScriptCore
import SynclineServices

/// A client that removes all keys of a tag, as the caches of frameworks do, and repeats that until it succeeds. The tag
/// names more keys than a transaction may have. Nobody may find one of them after the tag's set has gone.
final class TagUser {
    private static let database = CacheDatabase.all[15]
    private static let maxRounds = 3
    private static let removal = """
        local names = redis.call('SMEMBERS', KEYS[1])
        if #names > 0 then redis.call('DEL', unpack(names)) end
        return redis.call('DEL', KEYS[1])
        """

    private unowned let users: RedisUsers
    /// A call without an outcome may take effect at any time, so each round has its own keys.
    private var round = 0
    private var isRemoving = false

    init(among users: RedisUsers) { self.users = users }

    private var world: Simulation { users.world }
    private var tag: String { "tag\(round)" }
    private var names: [String] { (0...EntrySize.largest.keys).map { "\(round).\($0)" } }
    /// The keys that exist, which are few so that the run stays short.
    private var stored: [String] { stride(from: 0, through: EntrySize.largest.keys, by: 512).map { "\(round).\($0)" } }

    var whatIsMissing: String? { isRemoving ? "the keys of a tag cannot be removed" : nil }

    func begin() {
        guard round < Self.maxRounds, world.phase == .chaos else { return }
        round += 1
        send([["SADD", tag] + names, ["MSET"] + stored.flatMap { [$0, "7"] }], slowness: 40) { [unowned self] result in
            guard case .transacted(let done) = result,
                done.results.allSatisfy({ ServiceResult.cache($0).problem == nil })
            else { return begin() }
            isRemoving = true
            remove()
            watch()
        }
    }

    private func remove() {
        send([["EVAL", Self.removal, "1", tag]]) { [unowned self] result in
            guard CallOutcome(of: result) == .done else { return remove() }
            send([["EVAL", "return #redis.call('KEYS', ARGV[1])", "0", "\(round).*"]]) { [unowned self] result in
                guard CallOutcome(of: result) == .done else { return remove() }
                let count = if case .transacted(let done) = result { done.results.first } else { result }
                world.violations.expect(
                    count == .scripted(.integer(0)),
                    .commandReplies,
                    "after the removal of \(tag), the count of its keys is \(String(describing: count))"
                )
                world.probes.hit(.tagRemoved)
                isRemoving = false
            }
        }
    }

    private func watch() {
        guard isRemoving else { return }
        send([["EXISTS", tag] + stored], slowness: 0) { [unowned self] result in
            if case .reads(let reads) = result, reads[0].value == nil {
                let left = reads.count { $0.value != nil }
                return world.violations.expect(left == 0, .commandReplies, "\(tag) is gone before \(left) of its keys")
            }
            world.after(.milliseconds(1)) { [unowned self] in watch() }
        }
    }

    /// Several commands make a transaction. It waits while the cluster has to serve, since it could fill a narrow link.
    private func send(_ commands: [[String]], slowness: UInt64 = 1, then next: @escaping (CacheResult?) -> Void) {
        users.think(slowness: slowness) { [unowned self] call in
            guard users.servingNode == nil else { return send(commands, then: next) }
            let origin: CommandOrigin = commands.count > 1 ? .multi : .connection
            let steps = commands.compactMap { call.context.step($0, in: Self.database, from: origin) }
            call.batches = [RedisBatch(steps, from: origin)]
            users.send(call) { next($0.results[0]) }
        }
    }
}

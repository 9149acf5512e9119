// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePrimitives
import SynclineRedisCommands
import SynclineScriptCore
import SynclineServices

/// Producers and the workers of one consumer group. Through any fault, an entry is unread, pending or acknowledged. It
/// is new only once, it does not come after its acknowledgement, and in calm no worker sleeps beside it.
final class GroupWorkers {
    private struct Job {
        var confirmedAt: WorldTime?
        var wasNew = false
        var isAckSent = false
        var ackedAt: WorldTime?
    }

    private static let stream = "entries"
    private static let group = "workers"

    private unowned let users: RedisUsers
    private var jobs = OrderedMap<String, Job>()
    private var lastJob = 0

    init(among users: RedisUsers) { self.users = users }

    private var world: Simulation { users.world }

    func begin() {
        send(["XGROUP", "CREATE", Self.stream, Self.group, "0", "MKSTREAM"]) { [unowned self] reply, _ in
            guard reply == .status("OK") || reply?.errorLine?.hasPrefix("BUSYGROUP") == true else { return begin() }
            produce()
            for worker in 0...users.random.below(4) { work(as: "worker\(worker)") }
        }
    }

    /// - Parameter next: What is given the reply, or nil if there is none, and the time at which the call began.
    private func send(_ words: [String], slowness: UInt64 = 1, then next: @escaping (ScriptReply?, WorldTime) -> Void) {
        users.think(slowness: slowness) { [unowned self] call in
            guard world.phase == .chaos else { return }
            let origin: CommandOrigin = words.contains("BLOCK") || users.random.chance(2, in: 3) ? .connection : .multi
            call.batches = [RedisBatch([call.context.step(words)].compactMap { $0 }, from: origin)]
            users.send(call) { call in
                let result = call.results[0].flatMap { CallOutcome(of: $0) == .done ? $0 : nil }
                next(result.flatMap { call.batches[0].replies(in: $0, by: call.context.encoder).first }, call.began)
            }
        }
    }

    private func produce() {
        lastJob += 1
        let id = "\(lastJob)-0"
        send(["XADD", Self.stream, id, "job", id], slowness: users.random.chance(1, in: 20) ? 100 : 1) {
            [unowned self] reply, _ in
            if reply == .bulk(Array(id.utf8)) { note(id) { $0.confirmedAt = world.now } }
            produce()
        }
    }

    private func note(_ id: String, _ change: (inout Job) -> Void) {
        var job = jobs[id] ?? Job()
        change(&job)
        jobs[id] = job
    }

    private func work(as name: String) {
        let count = "\(1 + users.random.below(3))"
        let read = ["XREADGROUP", "GROUP", Self.group, name, "COUNT", count]
        let isNew = users.random.chance(3, in: 4)
        let words =
            isNew
            ? read + ["BLOCK", users.random.chance(1, in: 2) ? "10" : "1000", "STREAMS", Self.stream, ">"]
            : users.random.chance(1, in: 2)
                ? read + ["STREAMS", Self.stream, "0"]
                : ["XAUTOCLAIM", Self.stream, Self.group, name, "300", "0", "COUNT", count]
        send(words) { [unowned self] reply, began in
            let ids = reply?.jobs ?? []
            judge(ids, areNew: isNew, since: began)
            if isNew, reply == .null { requireNoneWaited(since: began) }
            if words[0] == "XAUTOCLAIM", !ids.isEmpty { world.probes.hit(.entryClaimed) }
            // A worker may die before it has finished.
            guard !ids.isEmpty, users.random.chance(7, in: 8) else { return work(as: name) }
            for id in ids { note(id) { $0.isAckSent = true } }
            send(["XACK", Self.stream, Self.group] + ids) { [unowned self] reply, _ in
                for id in ids where reply != nil && reply?.errorLine == nil {
                    note(id) { $0.ackedAt = $0.ackedAt ?? world.now }
                }
                work(as: name)
            }
        }
    }

    private func judge(_ ids: [String], areNew: Bool, since began: WorldTime) {
        for id in ids {
            let job = jobs[id] ?? Job()
            world.violations.expect(!areNew || !job.wasNew, .exactlyOnce, "entry \(id) is new twice")
            world.violations.expect(job.ackedAt ?? began >= began, .exactlyOnce, "entry \(id) comes after its XACK")
            if areNew { note(id) { $0.wasNew = true } }
            if areNew, began + .milliseconds(200) < world.now { world.probes.hit(.groupWaited) }
        }
    }

    private func requireNoneWaited(since began: WorldTime) {
        guard world.swarm.faults.isEmpty, users.isCalm(since: began), let first = state.unread.first,
            let confirmed = jobs[first]?.confirmedAt
        else { return }
        let waited = world.now.since(max(confirmed, began))
        world.violations.expect(waited < .milliseconds(600), .liveness, "a worker has slept beside entry \(first)")
    }

    /// The ids that the committed stream has behind the group's position, and those that are pending.
    private var state: (unread: [String], pending: [String]) {
        let key = CacheKey(Self.stream)
        let stream = world.committedCache(of: key).current(key)?.collection?.value
        func answer(_ action: CollectionOperation.Action) -> CollectionAnswer {
            CollectionOperation(.stream, action).evaluate(on: stream).answer
        }
        func ids(_ members: Members) -> [String] {
            members.all.map { "\($0.name.withUnsafeBytes(StreamID.init(bytes:)))" }
        }
        guard case .report(let report) = answer(.describe(StreamQuestion(.consumers, count: .max))),
            let group = report.groups.first,
            case .members(let unread) = answer(.read(Selection(.keys(start: group.position.id?.next?.bytes, end: nil))))
        else { return ([], []) }
        return (ids(unread), ids(group.pending))
    }

    func checkNoneIsLost() {
        let (unread, pending) = state
        let kept = Set(unread + pending)
        let lost = jobs.filter { $0.value.confirmedAt != nil && !$0.value.isAckSent && !kept.contains($0.key) }.map(
            \.key
        )
        world.violations.expect(lost.isEmpty, .cacheDurability, "entries \(lost) are neither pending nor acknowledged")
        let revived = jobs.filter { $0.value.ackedAt != nil && kept.contains($0.key) }.map(\.key)
        world.violations.expect(revived.isEmpty, .exactlyOnce, "entries \(revived) are back after their XACK")
    }
}

extension ScriptReply {
    /// The values of all fields called `job` in it.
    fileprivate var jobs: [String] {
        guard case .array(let parts) = self else { return [] }
        if parts.count == 2, parts[0] == .bulk(Array("job".utf8)), case .bulk(let id) = parts[1] {
            return [String(decoding: id, as: UTF8.self)]
        }
        return parts.flatMap(\.jobs)
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePorts
import SynclinePrimitives
import SynclineServices

/// Clients that block one after the other at any nodes, and are then pushed one member each. The first to come gets the
/// first member, and so on.
final class QueuedWaiters {
    /// It is far longer than a note between two nodes takes.
    private static let spacing: Interval = .milliseconds(60)
    private static let key: CacheKey = CacheKey("turns")

    private unowned let users: RedisUsers
    /// The numbers of the clients that have come, and of the members that were pushed for them.
    private var arrivals: Int = 0
    private var pushes: Int = 0

    init(among users: RedisUsers) { self.users = users }

    private var world: Simulation { users.world }

    /// The order holds only once the nodes serve, and while none is gone or stuck.
    func begin() {
        if world.swarm.faults.isEmpty { world.after(.milliseconds(3_000)) { [unowned self] in act() } }
    }

    private func act() {
        world.after(Self.spacing) { [unowned self] in
            users.think { [unowned self] call in
                guard world.phase == .chaos else { return }
                let waiting = arrivals - pushes
                if waiting == 0 || waiting < 6 && users.random.chance(1, in: 2) { wait(call) } else { push(call) }
            }
        }
    }

    private func wait(_ call: RedisCall) {
        let number = arrivals
        arrivals += 1
        let pop = CollectionOperation(.list, .remove(Selection(limit: 1), returnsMembers: true))
        var request = CollectionRequest(keys: [Self.key], program: .popFirst(pop))
        request.timeout = 10_000
        call.process.accept(client: Int(users.random.below(6)), timeout: .milliseconds(5_000)) {
            [unowned self] connection in
            guard let host = call.process.scriptHost(for: connection, context: call.context) else { return }
            _ = connection.caller.cache.wait(request, as: "BLPOP", by: host) { [unowned self] result in
                guard world.isWitnessed, world.phase == .chaos else { return }
                world.violations.expect(result.seen == [number], .waiterOrder, "waiter \(number) gets \(result)")
                if arrivals > number + 1 { world.probes.hit(.waiterServedFirst) }
            }
            act()
        }
    }

    private func push(_ call: RedisCall) {
        let push = CollectionOperation(.list, .push([SerialOrder.value([pushes])], atHead: false, creates: true))
        pushes += 1
        call.process.accept(client: 0, timeout: .milliseconds(5_000)) { [unowned self] connection in
            connection.caller.cache.perform(.write(Self.key, .collection(push), CacheWriteOptions()), as: "RPUSH") {
                [unowned self] _ in act()
            }
        }
    }
}

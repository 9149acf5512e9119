// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineCommandSupport
import SynclinePrimitives
import SynclineReplica

/// The guided tour: each step does what it tells and checks that it came out so.
struct DemoTour {
    let cluster: LocalCluster
    let narrator = DemoNarrator()
    let client: SynclineClient

    init(cluster: LocalCluster) {
        self.cluster = cluster
        client = SynclineClient(endpoints: cluster.endpoints)
    }

    func run() async throws {
        narrator.header("Syncline: three nodes on this machine")
        let started = ContinuousClock.now
        try await cluster.start(cluster.nodes)
        for node in cluster.nodes {
            let pid = cluster.process(of: node)?.pid ?? 0
            narrator.say("\(node.name): process \(pid), clients \(node.client), HTTP \(node.http)")
        }
        narrator.result("they are ready after \(narrator.time(since: started)); data and logs are in \(cluster.folder)")
        try await election()
        let alice = try await session()
        let token = try await lock(alice)
        try await waitQueue(alice, token)
        try await deadlock()
        try await crash()
        try await alice.close()
        try await DemoQueueChapter(cluster: cluster, narrator: narrator).run()
        try await cluster.withCaches { caches in
            try await DemoCacheChapter(cluster: cluster, narrator: narrator, caches: caches).run()
        }
        try await DemoRedisChapter(folder: cluster.folder, narrator: narrator).run()
    }

    private func election() async throws {
        narrator.title("An election")
        narrator.say("Locks live in shards, each a Raft group of three replicas that has elected a leader.")
        var shards: [ShardView] = []
        let isElected = try await waitUntil(within: .seconds(20)) {
            shards = try await ClusterRequests.shards([cluster.nodes[0].http])
            return !shards.isEmpty && shards.allSatisfy { $0.leader != nil }
        }
        try expect(isElected, "a shard has no leader")
        narrator.command("curl -s http://\(cluster.nodes[0].http)/v1/cluster/shards")
        for node in cluster.nodes {
            narrator.result("\(node.name) leads \(shards.count { $0.leader == node.name }) of \(shards.count) shards")
        }
        let row = try await defaultShard(at: cluster.nodes[0])
        let leader = row.leader ?? "nobody"
        narrator.result("the namespace “default” is in shard \(row.shard), led by \(leader) in term \(row.term)")
    }

    private func session() async throws -> Session {
        narrator.title("A session")
        narrator.say("A client holds locks through a session, which is a lease that renewals keep alive.")
        narrator.command("redis-cli -p \(port) SESSION.OPEN TTL 10000 LABEL alice")
        let alice = try await client.openSession(label: "alice")
        narrator.result("session \(alice.id) is open and lives for 10 s after each renewal")
        return alice
    }

    private func lock(_ alice: Session) async throws -> UInt64 {
        narrator.title("A lock and its fencing token")
        narrator.say("Each grant is an entry of the replicated log, on at least two disks. Its index is the token.")
        narrator.command("redis-cli -p \(port) LOCK.ACQUIRE demo/printer SESSION \(alice.id)")
        let began = ContinuousClock.now
        let grant = try await alice.lock("demo/printer", wait: .none)
        narrator.result(
            "alice has demo/printer with token \(narrator.strong(grant.token)) after \(narrator.time(since: began))"
        )
        narrator.command("redis-cli -p \(port) LOCK.CHECK demo/printer TOKEN \(grant.token)")
        let isValid = try await client.checkToken(grant.token, of: "demo/printer")
        try expect(isValid, "the token of the holder is not valid")
        narrator.result("1: a service may accept writes that carry this token, and refuses older tokens")
        return grant.token
    }

    private func waitQueue(_ alice: Session, _ token: UInt64) async throws {
        narrator.title("A wait queue")
        narrator.say("Bob and carol want the lock too. They wait without polling and are served strictly in order.")
        let bob = try await client.openSession(label: "bob")
        let carol = try await client.openSession(label: "carol")
        let bobs = Task { try await bob.lock("demo/printer", wait: .forever) }
        try await awaitWaiters("demo/printer", count: 1)
        let carols = Task { try await carol.lock("demo/printer", wait: .forever) }
        let info = try await awaitWaiters("demo/printer", count: 2)
        narrator.command("redis-cli -p \(port) LOCK.INFO demo/printer        # or: syncline locks show demo/printer")
        narrator.block(LockTable.show(info))

        narrator.title("Handing over")
        narrator.command("redis-cli -p \(port) LOCK.RELEASE demo/printer SESSION \(alice.id)")
        let toBob = try await handOver("alice releases it, and bob", from: alice, to: bobs)
        let toCarol = try await handOver("bob releases it, and carol", from: bob, to: carols)
        try expect(token < toBob.token && toBob.token < toCarol.token, "the tokens do not rise")
        narrator.say("Tokens only rise, so a service that has seen \(toCarol.token) refuses alice's \(token).")
        try await bob.close()
        try await carol.close()
    }

    private func handOver(_ who: String, from: Session, to: Task<LockGrant, any Error>) async throws -> LockGrant {
        let began = ContinuousClock.now
        try await from.release("demo/printer")
        let grant = try await to.value
        narrator.result("\(who) has it \(narrator.time(since: began)) later with token \(narrator.strong(grant.token))")
        return grant
    }

    private func deadlock() async throws {
        narrator.title("A deadlock and its victim")
        narrator.say("Dave has demo/left and wants demo/right; erin has demo/right and wants demo/left.")
        let dave = try await client.openSession(label: "dave")
        let erin = try await client.openSession(label: "erin")
        _ = try await dave.lock("demo/left", wait: .none)
        _ = try await erin.lock("demo/right", wait: .none)
        let daves = Task { try await dave.lock("demo/right", wait: .forever) }
        try await awaitWaiters("demo/right", count: 1)
        narrator.command("redis-cli -p \(port) LOCK.ACQUIRE demo/left SESSION \(erin.id) WAIT FOREVER")
        let began = ContinuousClock.now
        do throws(SynclineError) {
            _ = try await erin.lock("demo/left", wait: .forever)
        } catch {
            try expect(error.code == .deadlock, "the wait did not end with a deadlock: \(error)")
            try expect(error.cycle.count == 2, "the cycle does not have two sessions: \(error.message)")
            narrator.result("erin is refused after \(narrator.time(since: began)), and the error names the cycle:")
            for edge in error.cycle {
                narrator.block("\(edge.label) waits for \(edge.lock) (\(edge.mode.rawValue))")
            }
            try await erin.release("demo/right")
            let grant = try await daves.value
            narrator.result("erin releases demo/right, and dave gets it with token \(grant.token)")
            try await dave.close()
            try await erin.close()
            return
        }
        throw LocalFailure("the deadlock was not detected")
    }

    private func crash() async throws {
        narrator.title("kill -9 of the leader, with a lock held")
        let name = try await defaultShard(at: cluster.nodes[0]).leader
        guard let leader = cluster.nodes.first(where: { $0.name == name }) else {
            throw LocalFailure("the shard has no leader")
        }
        let survivors = cluster.nodes.filter { $0.index != leader.index }
        // Clients of the survivors, so that what is measured is the cluster and not a client's search for a node.
        let observer = SynclineClient(endpoints: survivors.map(\.client))
        let frank = try await observer.openSession(label: "frank")
        let grace = try await observer.openSession(label: "grace")
        let held = try await frank.lock("demo/survivor", wait: .none)
        let graces = Task { try await grace.lock("demo/survivor", wait: .forever) }
        try await awaitWaiters("demo/survivor", count: 1)
        narrator.say("Frank has demo/survivor with token \(held.token), grace waits for it, and \(leader.name) leads.")
        let killed = ContinuousClock.now
        await cluster.kill(leader, narrator)
        _ = try await grace.lock("demo/next", wait: .none)
        narrator.result("another lock is granted \(narrator.time(since: killed)) after the kill")
        let isHeld = try await observer.checkToken(held.token, of: "demo/survivor")
        try expect(isHeld, "the lock that was held during the crash was lost")
        narrator.result("demo/survivor is still frank's, under the same token \(held.token)")
        try await frank.release("demo/survivor")
        let inherited = try await graces.value
        try expect(inherited.token > held.token, "the token after the crash is not higher")
        narrator.result("frank releases it, and grace, who kept her place, gets it with token \(inherited.token)")
        let row = try await defaultShard(at: survivors[0])
        narrator.result("shard \(row.shard) is now led by \(row.leader ?? "nobody") in term \(row.term)")
        try await frank.close()
        try await grace.close()
        await observer.close()

        narrator.title("The killed node comes back")
        let restarted = ContinuousClock.now
        try await cluster.start([leader])
        narrator.result("\(leader.name) has read its log and caught up after \(narrator.time(since: restarted))")
    }

    func farewell(stays: Bool) {
        narrator.header("\nThat was the tour. Everything went as described.")
        guard stays else { return }
        let endpoints = cluster.endpoints.map(\.description).joined(separator: ",")
        narrator.say("The three nodes stay up until Ctrl-C. Try these commands in another terminal:\n")
        narrator.block(
            """
            export SYNCLINE_ENDPOINTS=\(endpoints)
            export SYNCLINE_HTTP=\(cluster.nodes[0].http)
            syncline cluster status
            syncline lock backup -- sh -c 'echo token $SYNCLINE_TOKEN; sleep 5'
            syncline locks list
            syncline bench locks
            syncline queue publish orders 'hello' && syncline queue stats orders
            syncline queue consume orders --wait 1s -- sh -c 'echo "$SYNCLINE_MESSAGE_ID: $(cat)"'
            syncline cache set greeting hello && syncline cache get greeting && syncline cache line greeting
            syncline bench cache mix
            redis-cli -p \(port) LOCK.LIST
            curl -s http://\(cluster.nodes[0].http)/v1/cluster
            curl -s http://\(cluster.nodes[0].http)/metrics
            """
        )
    }

    // MARK: Helpers

    private var port: Int { cluster.nodes[0].clientPort }

    /// Asks a node about the shard of the default namespace.
    private func defaultShard(at node: LocalCluster.Node) async throws -> ShardView {
        let shards = try await ClusterRequests.shards([node.http])
        let shard = shards.first { $0.shard == Int(Router.shard(for: "default", count: shards.count).rawValue) }
        guard let shard else { throw LocalFailure("the shard of the default namespace is missing from the list") }
        return shard
    }

    @discardableResult
    private func awaitWaiters(_ name: String, count: Int) async throws -> LockInfo {
        var info: LockInfo?
        let isWaiting = try await waitUntil(within: .seconds(20)) {
            info = try await client.lockInfo(name)
            return info?.waiters.count ?? 0 >= count
        }
        guard isWaiting, let info else { throw LocalFailure("nobody waits for \(name)") }
        return info
    }

    private func expect(_ condition: Bool, _ message: String) throws {
        guard condition else { throw LocalFailure(message) }
    }
}

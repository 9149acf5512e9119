// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineServices

struct LockLedger {
    let name: Name
    /// The highest token that the application has been given.
    var token: UInt64 = 0
    /// The time at which each grant of the lock's namespace was committed, by its token.
    var grants = LookupTable<UInt64, WorldTime>()
}

extension Application {
    /// Takes the lock, makes a fenced write and gives the lock back.
    func takeLock(_ job: Job) {
        let before = locks.token
        let session = OpenSession(id: SessionID("take\(jobs)"), ttlMilliseconds: 1_500)
        let take = LockTake(
            session,
            AcquireItem(name: locks.name, mode: .exclusive),
            wait: random.chance(1, in: 2) ? .none : .milliseconds(600)
        )
        let asked = world.now
        let answered = job.process.whileAlive { [unowned self] (result: ServiceResult) in
            if world.swarm.isApplicationStrict, case .lock(.lock(.refused(.sessionEnded))) = result {
                world.violations.expect(
                    world.now.since(asked) >= .milliseconds(session.ttlMilliseconds),
                    .sessionRules,
                    "LOCK.TAKE of \(asked) says that its session has expired"
                )
            }
            guard case .taken(let token, let id) = result else { return job.end(result) }
            world.probes.hit(.lockTaken)
            world.violations.expect(token > before, .tokenOrder, "LOCK.TAKE gives the token \(token) after \(before)")
            locks.token = max(locks.token, token)
            let fence = CacheWriteOptions(lock: CacheLockGuard(namespace: id.namespace, name: locks.name, token: token))
            job.caller.cache.perform(.write(CacheKey(locks.name.text), .add(1), fence), as: "INCR") { written in
                job.caller.submit(.lock(.closeSession(id)), as: "SESSION.CLOSE") { _ in job.end(.cache(written)) }
            }
        }
        _ = job.caller.take(take, as: "LOCK.TAKE", completion: answered)
    }

    func noteGrants(of outcome: Witness.Outcome) {
        for case .granted(.defaultNamespace, _, _, _, let token) in outcome.effects.events {
            locks.grants[token] = world.now
        }
    }

    /// A watcher hears of no grant from well before its node's start.
    func watchLocks(at process: SimProcess) {
        let heard = process.whileAlive { [unowned self] (event: LockEvent) in
            guard case .granted(_, _, _, _, let token) = event, let time = locks.grants[token] else { return }
            world.probes.hit(.eventWatched)
            world.violations.expect(
                process.began.since(time) < .milliseconds(8_000),
                .events,
                "node \(process.node.index) has started at \(process.began), and reports a grant of \(time)"
            )
        }
        process.accept(client: jobs, timeout: world.swarm.requestTimeout) {
            _ = $0.caller.watch(namespace: .defaultNamespace, names: [], sink: heard)
        }
    }
}

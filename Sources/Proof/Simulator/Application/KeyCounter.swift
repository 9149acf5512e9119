// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineServices

/// The cache's only client in a run without faults. It increments its keys without waiting for the answers, counts and
/// lists them, and flushes them, again and again. Nothing may fail, be missed or be overtaken while the slots move.
final class KeyCounter {
    private static let keys = (0..<24).map { CacheKey("c\($0)") }.sorted()
    private static let waves: Int64 = 6

    private unowned let world: Simulation
    private var random: SeededRandom
    private var process: SimProcess?
    private var unanswered = 0
    /// The node that it keeps to, and the one that had to lead when it last went on to another.
    private var stay: (node: Int, until: WorldTime)?
    private var followed: NodeID?

    init(in world: Simulation, seed: UInt64) {
        self.world = world
        random = SeededRandom(seed: seed)
    }

    func begin() {
        guard world.phase == .chaos else { return }
        process = world.nodes[nextNode()].process
        guard world.hasFinalLevel else { return world.after(.milliseconds(100)) { [unowned self] in begin() } }
        unanswered = Self.keys.count * Int(Self.waves)
        increment(to: 1)
    }

    /// The leader has to follow it to its first node, and must not follow it to the second so soon.
    private func nextNode() -> Int {
        let any = Int(random.below(UInt64(world.nodes.count)))
        guard let length = world.swarm.counterStay else { return any }
        if let stay, world.now < stay.until { return stay.node }
        if let stay, let map = world.committedMap, let shard = map.keyShard {
            followed = followed ?? map.node(named: SimNode.name(at: stay.node))?.id
            expect(map[shard].holders.first == followed, "\(map[shard].holders) prefers the wrong leader")
            world.probes.hit(.writersFollowed)
        }
        let node = stay.map { ($0.node + 1) % world.nodes.count } ?? any
        stay = (node, world.now + length)
        return node
    }

    private func increment(to count: Int64) {
        for key in Self.keys {
            ask(.write(key, .add(1), CacheWriteOptions())) { [unowned self] result in
                let answer: CacheAnswer? = if case .written(let answer, _) = result { answer } else { nil }
                expect(answer == .count(count), "increment \(count) of \(key) answers \(result)")
                unanswered -= 1
                if unanswered == 0 { check(finding: Self.keys, then: flush) }
            }
        }
        guard count < Self.waves else { return }
        world.after(random.interval(from: .zero, to: world.swarm.latencyMax * 2)) { [unowned self] in
            increment(to: count + 1)
        }
    }

    private func check(finding keys: [CacheKey], then next: @escaping () -> Void) {
        ask(.count(.zero)) { [unowned self] count in
            let number: UInt64? = if case .figures(let figures) = count { figures.count } else { nil }
            expect(number == UInt64(keys.count), "\(keys.count) keys are counted as \(count)")
            ask(.keys(KeyPattern(Array("*".utf8)))) { [unowned self] listed in
                let found = if case .keys(let found) = listed { found.sorted() } else { [CacheKey("no list")] }
                expect(found == keys, "\(keys) are listed as \(listed)")
                next()
            }
        }
    }

    /// Flushes pause a move, so most rounds remove their keys one by one.
    private func flush() {
        let removals = Self.keys.map { KeyWrite($0, .remove(condition: .always, wantsOld: false)) }
        ask(random.chance(1, in: 4) ? .removeAll : .writeMany(removals)) { [unowned self] result in
            expect(ServiceResult.cache(result).problem == nil, "the removal answers \(result)")
            check(finding: []) { [unowned self] in
                guard let length = world.swarm.counterStay else { return begin() }
                world.after(length / 64, begin)
            }
        }
    }

    private func ask(_ request: CacheRequest, completion: @escaping (CacheResult) -> Void) {
        process?.accept(client: 0, timeout: .milliseconds(5_000)) {
            $0.caller.cache.perform(request, as: "CACHE", completion: completion)
        }
    }

    private func expect(_ condition: Bool, _ text: @autoclosure () -> String) {
        world.violations.expect(condition || world.phase == .finished, .commandReplies, text())
    }
}

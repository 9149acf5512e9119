// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineCommandSupport

/// The cache chapter of the tour: a line's states at three nodes as reads and writes go round, what a hit costs, and an
/// owner that is killed.
struct DemoCacheChapter {
    let cluster: LocalCluster
    let narrator: DemoNarrator
    let caches: [Cache]

    private static let key = "demo/price"
    /// Reads of one node, one after the other.
    private static let reads = 2_000

    func run() async throws {
        try await states()
        try await hits()
        try await crash()
    }

    // MARK: M, E, S and I

    private func states() async throws {
        narrator.title("A cache whose copies agree")
        narrator.say("Every node answers reads from its cached copies. A Modified or Exclusive copy is the only one,")
        narrator.say("a Shared copy is one of several, and Invalid means that the node has none. Watch one key:")
        try await set(0, "10", "a majority has logged the write; no node has a copy", expecting: ["I", "I", "I"])
        try await get(0, "10", "the first reader has the only copy", expecting: ["E", "I", "I"])
        try await set(0, "11", "that node may therefore change it alone", .volatile, expecting: ["M", "I", "I"])
        try await get(1, "11", "node-0 supplied the value and wrote it back", expecting: ["S", "S", "I"])
        try await get(2, "11", "all three nodes now answer from their own copies", expecting: ["S", "S", "S"])
        try await set(2, "12", "every copy was gone before the write was confirmed", expecting: ["I", "I", "I"])
        try await get(1, "12", "nobody can read the old value", expecting: ["I", "E", "I"])
    }

    private func set(
        _ node: Int,
        _ value: String,
        _ words: String,
        _ durability: Cache.Durability = .replicated,
        expecting states: [String]
    ) async throws {
        try await write(Self.key, value, durability, at: node)
        try await show(words, expecting: states)
    }

    private func get(_ node: Int, _ value: String, _ words: String, expecting states: [String]) async throws {
        narrator.command("redis-cli -p \(cluster.nodes[node].clientPort) GET \(Self.key)")
        let found = try await caches[node].text(Self.key)
        guard found == value else {
            throw LocalFailure("node-\(node) reads \(found ?? "nothing") where \(value) was written last")
        }
        try await show("\(value): \(words)", expecting: states)
    }

    /// Shows the line, and checks it: a copy that was given up for another reason, such as a lease that a busy machine
    /// let lapse, is allowed, but not a copy too many.
    private func show(_ words: String, expecting states: [String]) async throws {
        let line = try await caches[0].line(Self.key)
        let found = line.nodes.map(\.state.rawValue)
        narrator.result("\(narrator.strong(found.joined(separator: " ")))  \(words)")
        let owners = found.count { $0 == "M" || $0 == "E" }
        guard owners == 0 || owners == 1 && !found.contains("S") else {
            throw LocalFailure("the copies contradict each other: \(found.joined(separator: " "))")
        }
        for (state, expected) in zip(found, states) where state != expected && state != "I" {
            // A new leader of the shard drops all copies, so the next reader has the only one.
            if state == "E", expected == "S" { continue }
            throw LocalFailure("a node has its copy in state \(state), not \(expected)")
        }
    }

    // MARK: What a hit costs

    private func hits() async throws {
        let before = try await caches[1].stats()
        let began = ContinuousClock.now
        for _ in 0..<Self.reads { _ = try await caches[1].get(Self.key) }
        let seconds = began.secondsAgo
        let after = try await caches[1].stats()
        narrator.command("syncline cache stats --endpoint \(cluster.nodes[1].client)")
        let each = Int((seconds * 1e6 / Double(Self.reads)).rounded())
        narrator.result(
            "\(Self.reads) reads in a row at node-1 took \(narrator.strong("\(each) µs")) per round trip; "
                + "it answered \(after.hits - before.hits) from its own memory"
        )
    }

    // MARK: An owner dies

    private func crash() async throws {
        narrator.title("kill -9 of the node with the only cached copy")
        let victim = cluster.nodes[2]
        let survivor = caches[0]
        narrator.say("\(victim.name) owns two keys. One gets a replicated write. The other gets a volatile write,")
        narrator.say("which is confirmed from the owner's memory and written back within a second.")
        // A node owns a key that nobody else has read since it was written.
        for key in ["demo/kept", "demo/risky"] {
            try await caches[victim.index].set(key, "begun")
            _ = try await caches[victim.index].get(key)
        }
        try await write("demo/kept", "replicated", .replicated, at: victim.index)
        // The first tells the key's home that its owner writes by itself from now on.
        try await write("demo/risky", "first", .volatile, at: victim.index)
        try await write("demo/risky", "last", .volatile, at: victim.index)
        let killed = ContinuousClock.now
        await cluster.kill(victim, narrator)
        let kept = try await survivor.text("demo/kept")
        let waited = narrator.time(since: killed)
        guard kept == "replicated" else {
            throw LocalFailure("the replicated write was lost: demo/kept is \(kept ?? "absent")")
        }
        narrator.result("demo/kept  is “replicated” at node-0, read \(waited) after the kill:")
        narrator.say("  nobody answers for a dead owner until its lease expires, in case it is still alive")
        let risky = try await survivor.text("demo/risky")
        guard risky == "first" || risky == "last" else {
            throw LocalFailure("demo/risky is \(risky ?? "absent"), which is neither of its last two values")
        }
        let fate = risky == "last" ? "it was written back in time" : "the volatile write died with its owner"
        narrator.result("demo/risky is “\(risky ?? "")”: \(fate)")
        try await cluster.start([victim])
        // The old connections ended with the process.
        let again = try await SynclineClient(endpoints: [victim.client]).closing {
            try await $0.cache.text("demo/kept")
        }
        guard again == kept else { throw LocalFailure("\(victim.name) reads \(again ?? "nothing") after its return") }
        narrator.result("\(victim.name) is back, with an empty cache, and reads “replicated” too")
    }

    private func write(_ key: String, _ value: String, _ mode: Cache.Durability, at node: Int) async throws {
        var options = Cache.SetOptions()
        options.durability = mode
        _ = try await caches[node].set(key, value, options)
        let port = cluster.nodes[node].clientPort
        narrator.command("redis-cli -p \(port) SET \(key) \(value) DURABILITY \(mode.rawValue)")
    }
}

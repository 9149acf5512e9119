// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import SynclineClient
import SynclineCommandSupport

/// The cache over a Redis: three more nodes, written back to a real `redis-server` that is killed, comes back empty and
/// is given everything again.
struct DemoRedisChapter {
    let narrator: DemoNarrator
    private let cluster: LocalCluster
    private let redisPort: Int
    private let logPath: String

    private static let key = "demo/stock"

    /// - Parameter folder: for the data of the nodes.
    init(folder: String, narrator: DemoNarrator) throws {
        self.narrator = narrator
        let base = try LocalPorts.reserveBase()
        // The nodes take 0 to 2, 10 to 12 and 20 to 22 of these.
        redisPort = base + 9
        logPath = "\(folder)/redis.log"
        let settings = ["--memory", "redis", "--redis-url", "redis://127.0.0.1:\(base + 9)"]
        cluster = try LocalCluster(
            nodes: LocalCluster.nodes(basePort: base),
            folder: "\(folder)/over-redis",
            settings: settings
        )
    }

    func run() async throws {
        narrator.title("Redis behind the cache, killed and started again")
        guard Self.isInstalled else {
            return narrator.say("This chapter is skipped because redis-server is not installed.")
        }
        var redis = try startRedis()
        try await ensuring {
            try await cluster.start(cluster.nodes)
            narrator.say("Three more nodes run with --memory redis --redis-url redis://127.0.0.1:\(redisPort)")
            try await cluster.withCaches { try await tell($0, &redis) }
        } cleanUp: {
            await redis.killAndWait()
            await cluster.stop(grace: .seconds(10))
        }
    }

    private func tell(_ caches: [Cache], _ redis: inout ChildProcess) async throws {
        try await set(caches, 0, "100")
        try await wait(for: "Redis has the write") { try await sum("memory_writes_total", caches) > 0 }
        narrator.result("a majority confirmed the write, and it was written back to Redis a moment later")
        narrator.command("kill -9 \(redis.pid)        # redis-server, which keeps nothing on disk here")
        await redis.killAndWait()
        try await set(caches, 1, "99")
        try await read(caches, "99")
        narrator.result("Redis is down, but writes are still confirmed and all nodes read \(narrator.strong("99"))")
        do {
            _ = try await caches[2].get("demo/never-seen")
            throw LocalFailure("a key that only Redis could know was reported as absent")
        } catch let refusal as SynclineError {
            narrator.result("reading a key that only Redis could know gives an error, never “absent”:")
            narrator.say("  \(refusal)")
        }
        try await wait(for: "the nodes know what Redis lacks") { try await sum("memory_dirty_keys", caches) > 0 }
        redis = try startRedis()
        narrator.command("redis-server --port \(redisPort)        # empty")
        let began = ContinuousClock.now
        try await wait(for: "Redis has everything again") { try await sum("memory_dirty_keys", caches) == 0 }
        let time = narrator.time(since: began)
        try await read(caches, "99")
        narrator.result("Redis has everything again \(time) after its start")
    }

    private func set(_ caches: [Cache], _ node: Int, _ value: String) async throws {
        narrator.command("redis-cli -p \(cluster.nodes[node].clientPort) SET \(Self.key) \(value)")
        _ = try await caches[node].set(Self.key, value, Cache.SetOptions())
    }

    private func read(_ caches: [Cache], _ value: String) async throws {
        for (cache, node) in zip(caches, cluster.nodes) {
            let found = try await cache.text(Self.key)
            guard found == value else { throw LocalFailure("\(node.name) reads \(found ?? "nothing"), not \(value)") }
        }
    }

    /// One of the nodes' figures, all nodes together. They are gathered now and then, so what has just happened shows a
    /// moment later.
    private func sum(_ figure: String, _ caches: [Cache]) async throws -> Int {
        var sum = 0
        for cache in caches { sum += try await cache.stats().figures[figure] ?? 0 }
        return sum
    }

    private func wait(for words: String, _ condition: () async throws -> Bool) async throws {
        if try await waitUntil(within: .seconds(30), condition) { return }
        throw LocalFailure("the demo timed out after 30 seconds of waiting until \(words); see \(logPath)")
    }

    private func startRedis() throws -> ChildProcess {
        let arguments = [
            "redis-server", "--port", "\(redisPort)", "--bind", "127.0.0.1", "--save", "", "--appendonly", "no",
        ]
        let environment = ProcessInfo.processInfo.environment
        return try ChildProcess(.init(arguments: arguments, environment: environment, logPath: logPath))
    }

    private static var isInstalled: Bool {
        let folders = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
        return folders.contains { FileManager.default.isExecutableFile(atPath: "\($0)/redis-server") }
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineEngine
import SynclineLoopSupport
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRedisCommands
import SynclineServices

/// The batches that a client sends together. It hands them to a node's services as a connection does.
final class RedisCall {
    /// The wall time at which each world begins, in milliseconds.
    static let epoch: Int64 = 1_700_000_000_000

    let process: SimProcess
    let began: WorldTime
    let context: FixedContext
    let wallTime: Int64
    var batches: [RedisBatch] = []
    /// The result of each batch, or nil while it has none.
    private(set) var results: [CacheResult?] = []
    private var completion: (() -> Void)?

    init(at process: SimProcess, seed: UInt64) {
        self.process = process
        began = process.world.now
        wallTime = Self.epoch + Int64(began.since(.zero).milliseconds)
        let isUpgraded = process.engine?.context.map.isUpgraded == true
        context = FixedContext(now: wallTime, seed: seed, channels: process.channels, isUpgraded: isUpgraded)
    }

    /// - Parameter completion: What is called when all is answered, or the client has given up.
    func send(client: Int, timeout: Interval, completion: @escaping (RedisCall) -> Void) {
        self.completion = { [unowned self] in completion(self) }
        results = batches.map { _ in nil }
        watch(until: began + timeout * 3 + .milliseconds(2_000))
        process.accept(client: client, timeout: timeout) { [self] connection in
            guard let host = process.scriptHost(for: connection, context: context) else { return }
            for batch in batches { process.world.sentScripts.note(batch.request, of: host) }
            guard batches[0].origin == .connection, !batches[0].isPipelined else {
                return transact(by: connection.caller.cache, host: host)
            }
            for place in batches.indices { perform(place, by: connection.caller.cache, host: host) }
        }
    }

    private func watch(until end: WorldTime) {
        process.world.after(.milliseconds(200)) { [self] in
            if process.isAlive, process.world.now < end, completion != nil {
                watch(until: end)
            } else {
                completion.take()?()
            }
        }
    }

    private func take(_ result: CacheResult, at place: Int) {
        guard process.isAlive else { return }
        results[place] = result
        if results.allSatisfy({ $0 != nil }) { completion.take()?() }
    }

    private func perform(_ place: Int, by cache: CacheCaller, host: ScriptHost) {
        let step = batches[place].steps[0]
        if case .collections(let request) = step.command.request, request.timeout != nil {
            _ = cache.wait(request, as: step.words[0], by: host) { self.take($0, at: place) }
        } else {
            cache.perform(step.command.request, as: step.words[0], scripts: host) { self.take($0, at: place) }
        }
    }

    private func transact(by cache: CacheCaller, host: ScriptHost) {
        if case .script(let call) = batches[0].request, let (reply, _, _) = cache.runOnLines(call, by: host) {
            return end(with: .scripted(reply))
        }
        guard case let keys = batches[0].watchedKeys, !keys.isEmpty else {
            return sendTogether(by: cache, host: host)
        }
        cache.perform(.watch(keys), as: "WATCH") { [self] result in
            guard case .reads(let reads) = result else { return end(with: result) }
            var transaction = batches[0].transaction
            transaction.checks = zip(keys, reads).map { CacheCheck($0, unchangedSince: $1) }
            cache.perform(.transaction(transaction), as: "EXEC", scripts: host, completion: end)
        }
    }

    /// A connection makes one transaction of its pipeline.
    private func sendTogether(by cache: CacheCaller, host: ScriptHost) {
        guard batches.count > 1 else {
            return cache.perform(batches[0].request, as: "EXEC", scripts: host, completion: end)
        }
        let pipeline = RequestTransaction(pipeline: batches.map(\.transaction))
        cache.perform(.transaction(pipeline), as: "EXEC", scripts: host) { [self] in end(with: pipeline.shares(of: $0))
        }
    }

    private func end(with outcome: CacheResult) { end(with: [outcome]) }

    /// The batches that have not shared the first one's commit are not sent at all.
    private func end(with outcomes: [CacheResult]) {
        guard process.isAlive else { return }
        results = outcomes
        batches.removeLast(batches.count - results.count)
        completion.take()?()
    }
}

extension RequestTransaction {
    init(pipeline commands: [RequestTransaction]) {
        self.init(watching: [])
        for command in commands {
            append(command)
            commandEnds.append(requests.count)
        }
    }

    /// Returns the result of each command of the pipeline that was carried out, or the failure of all.
    func shares(of result: CacheResult) -> [CacheResult] {
        guard case .transacted(let done) = result else { return commandEnds.map { _ in result } }
        return zip([0] + commandEnds, commandEnds).filter { $1 <= done.results.count }.map {
            .transacted(done.part($0..<$1))
        }
    }
}

extension SimProcess {
    /// A node goes by its wall clock until a leader has told it the time.
    var knowsDate: Bool { node.wallError == 0 || engine?.context.date.isAgreed == true }

    func scriptHost(for connection: Connection, context: FixedContext) -> ScriptHost? {
        guard let budget = engine?.context.budget else { return nil }
        let shared = scripts.loop(connection.port.loop, budget)
        return ScriptHost(scripts, loop: shared, accessContext: connection.caller.accessContext, context: context)
    }

    func guestHost(for accessContext: AccessContext, on loop: any EventLoop) -> ScriptHost {
        let shared = scripts.loop(loop, engine?.context.budget ?? RequestBudget())
        return ScriptHost(scripts, loop: shared, accessContext: accessContext) { [self] program, call, host in
            guard let start = world.sentScripts.start(of: call) else { invariantFailure("nobody has sent this script") }
            return start(program, call, host)
        }
    }
}

/// The scripts that clients have sent, so that a leader runs each as its own node would.
struct SentScripts {
    private var starts = LookupTable<[[UInt8]], ScriptHost.Start>()

    /// Clients do not send the same words to the same database at the same time.
    private static func name(of call: ScriptCall) -> [[UInt8]] {
        [[UInt8(call.database.number)]] + call.keys + call.arguments
    }

    mutating func note(_ request: CacheRequest, of host: ScriptHost) {
        if case .script(let call) = request { starts[Self.name(of: call)] = host.start }
        if case .transaction(let transaction) = request { for part in transaction.requests { note(part, of: host) } }
    }

    func start(of call: ScriptCall) -> ScriptHost.Start? { starts[Self.name(of: call)] }
}

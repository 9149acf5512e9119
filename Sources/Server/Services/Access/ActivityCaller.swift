// SPDX-License-Identifier: Apache-2.0
package import NIOCore
package import SynclineAccessCore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives

/// The way in which a front end asks all nodes what their clients do, from any thread.
package struct ActivityCaller: Sendable {
    private typealias Reports = ClusterList<AtNode<ActivityReport>>

    /// The least time over which rates are measured.
    private static let sampleMilliseconds = 1_000
    /// A monitor sees all keys, values, names and messages.
    package static let monitorPermissions =
        [Permission.node(.admin), Permission(.read, .cache, [], .every, database: nil)]
        + [Service.queue, .lock, .channel].map { Permission(.read, $0, [], .every) }

    let accessContext: AccessContext
    let administration: any NodeAdministration
    let activity: NodeActivity

    private var login: Login { accessContext.login }

    /// Whom a question waits for.
    private enum Audience {
        /// Those that answer soon, for a view that names the others.
        case prompt
        /// All that run, or these among them.
        case running(Set<String>?)
    }

    private func ask(
        _ question: ActivityQuestion,
        of audience: Audience = .prompt,
        at now: NIODeadline,
        completion: @escaping @Sendable (Reports) -> Void
    ) {
        let own = AtNode(node: activity.node, item: activity.answer(question, at: now))
        let named = if case .clients(let filter) = question { filter.ids?.count } else { Int?.none }
        // No other node has a client with one of these ids.
        guard named != own.item.count else { return completion(Reports(items: [own])) }
        let gather: @Sendable ([PeerAnswer]) -> Void = { answers in
            var reports = Reports(items: [own])
            for answer in answers {
                if let report = ActivityReport(payload: answer.payload) {
                    reports.items.append(AtNode(node: answer.node, item: report))
                } else {
                    reports.silentNodes.append(answer.node)
                }
            }
            if named == reports.count { reports.silentNodes = [] }
            completion(reports)
        }
        switch audience {
        case .prompt: administration.askPeers(question.payload, completion: gather)
        case .running(let names): administration.awaitPeers(question.payload, among: names, completion: gather)
        }
    }

    private func ask(_ question: ActivityQuestion, of audience: Audience, on loop: any EventLoop) -> EventLoopFuture<
        Reports
    > {
        let promise = loop.makePromise(of: Reports.self)
        ask(question, of: audience, at: loop.now) { promise.succeed($0) }
        return promise.futureResult
    }

    private func ask(_ question: ActivityQuestion) async -> Reports {
        await withCheckedContinuation { continuation in ask(question, at: .now()) { continuation.resume(returning: $0) }
        }
    }

    // MARK: Clients

    /// Only an administrator sees the clients of other principals.
    private func visible(_ filter: ClientFilter) -> ClientFilter {
        guard !login.may(.node(.admin)) else { return filter }
        var own = filter
        if filter.user ?? login.name != login.name { own.ids = [] }
        own.user = login.name
        return own
    }

    private func findAll(_ filter: ClientFilter, on loop: any EventLoop) -> EventLoopFuture<Reports> {
        ask(.clients(filter), of: .running(nil), on: loop).flatMapThrowing { reports in
            guard reports.silentNodes.isEmpty else { throw Problem.incomplete(without: reports.silentNodes) }
            guard reports.items.allSatisfy({ $0.item.clients.count == $0.item.count }) else {
                throw Problem(.limit, "a filter may match \(filter.limit) clients of a node, so use a narrower one")
            }
            return reports
        }
    }

    /// If a node that runs is silent, the future fails with a `Problem`.
    package func clients(_ filter: ClientFilter, on loop: any EventLoop) -> EventLoopFuture<[ClientRecord]> {
        findAll(visible(filter), on: loop).map { $0.items.flatMap(\.item.clients) }
    }

    /// Returns those with the most commands.
    package func busiestClients(limit: Int) async -> ClusterList<AtNode<ClientRecord>> {
        var filter = ClientFilter.vacant
        filter.limit = limit
        let reports = await ask(.clients(visible(filter)))
        var list = reports.list(\.clients, limit: limit) { $0.commands > $1.commands }
        list.total = reports.count
        return list
    }

    /// Ends the clients or their waits, and returns how many it has reached. The caller's own connection is only
    /// counted, because it has to answer first. If a grant or a node is missing, the future fails with a `Problem`.
    package func end(
        _ filter: ClientFilter,
        by ending: ClientEnding,
        as name: String,
        from ownID: UInt64,
        on loop: any EventLoop
    ) -> EventLoopFuture<(count: Int, isOwnAmong: Bool)> {
        findAll(filter, on: loop).flatMapThrowing { reports in
            let clients = reports.items.flatMap(\.item.clients)
            if clients.contains(where: { $0.user != login.name }) {
                try accessContext.require([.node(.admin)], for: name)
                accessContext.record(name, [.node(.admin)], nil)
            }
            return (clients.map(\.id), Set(reports.items.filter { $0.item.count > 0 }.map(\.node)))
        }.flatMap { (ids: [UInt64], nodes: Set<String>) in
            let isOwnAmong = ending == .kill && ids.contains(ownID)
            let others = ids.filter { $0 != ownID }
            let parts = stride(from: 0, to: others.count, by: ClientFilter.maxClients).map {
                ask(.end(Array(others[$0...].prefix(ClientFilter.maxClients)), ending), of: .running(nodes), on: loop)
            }
            return EventLoopFuture.whenAllSucceed(parts, on: loop).flatMapThrowing { reports in
                let silent = Set(reports.flatMap(\.silentNodes))
                guard silent.isEmpty else { throw Problem.unconfirmed(by: silent.sorted()) }
                return (reports.reduce(isOwnAmong ? 1 : 0) { $0 + $1.count }, isOwnAmong)
            }
        }
    }

    /// Returns each node's commands from its position on. The caller must have checked `monitorPermissions`.
    package func commands(from positions: [String: UInt64], on loop: any EventLoop) -> EventLoopFuture<
        ClusterList<AtNode<CommandPage>>
    > {
        ask(.commands(nodes: positions.map(\.key), positions: positions.map(\.value)), of: .prompt, on: loop).map {
            reports in
            let pages = reports.items.map { AtNode(node: $0.node, item: $0.item.commands) }
            return ClusterList(items: pages, silentNodes: reports.silentNodes)
        }
    }

    // MARK: Keys, channels and slow operations

    /// Returns only keys that the caller may read. The first look takes a second, because it starts the sampling.
    package func topKeys(limit: Int) async -> TopKeys {
        async let largest = administration.largestKeys()
        var reports = await ask(.hotKeys)
        let covered = reports.items.map(\.item.sample.milliseconds).min() ?? 0
        if covered < Self.sampleMilliseconds {
            try? await Task.sleep(for: .milliseconds(Self.sampleMilliseconds - covered))
            reports = await ask(.hotKeys)
        }
        var top = TopKeys(reports.items.map { AtNode(node: $0.node, item: $0.item.sample) })
        top.hot = top.hot.filter { login.may(.cache(.read, $0.key)) }.prefix(limit).map { hot in
            var shown = hot
            shown.clients.removeAll { $0.user.principal != login.name && !login.may(.node(.admin)) }
            return shown
        }
        let (sizes, silentNodes) = await largest
        top.big = Array(sizes.big.filter { login.may(.cache(.read, $0.key)) }.prefix(limit))
        top.long = Array(sizes.long.filter { login.may(.cache(.read, $0.key)) }.prefix(limit))
        top.silentNodes = Set(reports.silentNodes + silentNodes).sorted()
        return top
    }

    /// Returns those with the most subscribers.
    package func channels(limit: Int) async -> ClusterList<ChannelUse> {
        let reports = await ask(.channels)
        let uses = reports.items.flatMap(\.item.channels).filter {
            login.may(Permission(.read, .channel, $0.topic.name))
        }
        let sums = Dictionary(uses.map { ($0.topic, $0.subscribers) }, uniquingKeysWith: +)
        let ranked = sums.map { ChannelUse(topic: $0, subscribers: $1) }.sorted { one, other in
            one.subscribers == other.subscribers
                ? one.topic.name.lexicographicallyPrecedes(other.topic.name) : one.subscribers > other.subscribers
        }
        return ClusterList(items: Array(ranked.prefix(limit)), total: ranked.count, silentNodes: reports.silentNodes)
    }

    /// Returns the newest first.
    package func slowOperations(limit: Int) async -> ClusterList<AtNode<SlowOperation>> {
        await ask(.slowOperations(limit: limit)).list({ $0.operations.map { $0.shown(to: login) } }, limit: limit) {
            $0.unixMilliseconds > $1.unixMilliseconds
        }
    }
}

extension ClusterList<AtNode<ActivityReport>> {
    fileprivate var count: Int { items.reduce(0) { $0 + $1.item.count } }

    fileprivate func list<Part>(_ parts: (ActivityReport) -> [Part], limit: Int, by precedes: (Part, Part) -> Bool)
        -> ClusterList<AtNode<Part>>
    {
        let all = items.flatMap { report in parts(report.item).map { AtNode(node: report.node, item: $0) } }
        let first = all.sorted { precedes($0.item, $1.item) }.prefix(limit)
        return ClusterList<AtNode<Part>>(items: Array(first), total: all.count, silentNodes: silentNodes)
    }
}

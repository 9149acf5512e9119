// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineCommandSupport
import SynclineFormats
import SynclineStorage

/// Leads the nodes of a cluster through one backup.
struct BackupRun {
    /// An election spoils an attempt, so the attempts together outlast one.
    private static let maxAttempts = 8
    /// Each move may change a leader, and moves follow one another.
    private static let maxAttemptsDuringMoves = 40
    private static let maxRestarts = 3
    private static let attemptPause = Duration.milliseconds(500)
    private static let renewalInterval = Duration.seconds(5)

    /// A node has joined since the backup began, and it may lead a shard. Nothing was written yet.
    private struct MembersChanged: Error {}

    private let id = UInt64.random(in: .min ... .max)
    private let cluster: ClusterView
    private let withoutQuorum: Bool
    private let mayRestart: Bool
    private var nodes: [BackupNode] = []
    /// The first reason for which each member could not be reached.
    private var causes: [String: HTTPError] = [:]

    static func write(to writer: BackupWriter, _ addresses: [Endpoint], withoutQuorum: Bool) async throws
        -> BackupHeader
    {
        var (addresses, restarts) = (addresses, 0)
        while true {
            let run = try await BackupRun(addresses, withoutQuorum: withoutQuorum, mayRestart: restarts < maxRestarts)
            for member in run.absent {
                let cause = run.causes[member.name].map { " (\($0.message))" } ?? ""
                Console.error("\(member.name) does not answer, so the backup goes on without it\(cause)")
            }
            do { return try await run.write(to: writer) } catch is MembersChanged { restarts += 1 }
            addresses += run.nodes.map(\.address).filter { !addresses.contains($0) }
        }
    }

    /// Tells every node that answers that the backup is safely stored. Monitoring takes the newest time of all nodes,
    /// so one is enough.
    static func record(_ header: BackupHeader, at addresses: [Endpoint]) async throws {
        let run = try await BackupRun(addresses, withoutQuorum: false, mayRestart: false)
        guard run.cluster.clusterID == header.clusterText else {
            throw BackupError("the backup was taken from another cluster", "check the file and the address in --http")
        }
        let results = await run.nodes.concurrently { try await $0.record(time: header.time) }
        guard !results.contains(where: { (try? $0.get()) != nil }) else { return }
        do { try results.first?.get() } catch var error as HTTPError {
            if !error.isDenial { error.remedy = "see the node's log" }
            throw error
        }
    }

    /// The given addresses come first, because those that nodes announce may not work from this machine.
    private init(_ addresses: [Endpoint], withoutQuorum: Bool, mayRestart: Bool) async throws {
        cluster = try await ClusterRequests.cluster(addresses)
        (self.withoutQuorum, self.mayRestart) = (withoutQuorum, mayRestart)
        let views = await addresses.concurrently { try await ClusterRequests.cluster([$0]) }
        let answering = zip(addresses, views).compactMap { address, view in (try? view.get()).map { (address, $0) } }
        for (address, view) in answering { take(view, at: address) }
        await meet { addresses.member(at: $0.httpAddress) }
        // One of them may be a balancer.
        for (address, _) in answering { await meet { $0.isConnected ? address : nil } }
    }

    private var absent: [ClusterView.Member] { cluster.nodes.filter { !nodes.map(\.name).contains($0.name) } }

    private mutating func meet(at address: (ClusterView.Member) -> Endpoint?) async {
        let wanted = absent.compactMap { member in address(member).map { (name: member.name, address: $0) } }
        let views = await wanted.concurrently { try await ClusterRequests.cluster([$0.address], node: $0.name) }
        for ((name, address), view) in zip(wanted, views) {
            do { take(try view.get(), at: address) } catch {
                guard var cause = error as? HTTPError, causes[name] == nil else { continue }
                cause.message = "\(address): \(cause.cause ?? cause.message)"
                causes[name] = cause
            }
        }
    }

    private mutating func take(_ view: ClusterView, at address: Endpoint) {
        guard view.clusterID == cluster.clusterID, absent.contains(where: { $0.name == view.node }) else { return }
        nodes.append(BackupNode(name: view.node, address: address, backup: id))
    }

    private func write(to writer: BackupWriter) async throws -> BackupHeader {
        let renewals = Task { [nodes] in
            while (try? await Task.sleep(for: Self.renewalInterval)) != nil {
                _ = await nodes.concurrently { try await $0.ask("PUT") }
            }
        }
        return try await ensuring {
            let header = try await open()
            let sources = try await copyShards(Int(header.shardCount))
            try writer.append(.header(header))
            for (shard, node) in sources.enumerated() {
                for part in 0... {
                    try Task.checkCancellation()
                    let record = try await node.read(shard: shard, part: part)
                    try writer.append(record)
                    if case .end = record { break }
                }
            }
            return header
        } cleanUp: {
            renewals.cancel()
            await renewals.value
            _ = await nodes.concurrently { try await $0.ask("DELETE") }
        }
    }

    private func open() async throws -> BackupHeader {
        let opened = try await nodes.concurrently { try await $0.ask("PUT") }.map { try $0.get() }
        // A rehearsal has the id and the names of the cluster that it was restored from.
        guard Set(opened.map(\.configuration)).count <= 1 else {
            throw BackupError("the nodes belong to different restores of one cluster", "check the addresses in --http")
        }
        for (node, progress) in zip(nodes, opened) where progress.unflushedLines > 0 {
            Console.error("the backup may lack \(counted(progress.unflushedLines, "unflushed value")) of \(node.name)")
        }
        guard let clusterID = UInt128(cluster.clusterID, radix: 16), let shards = opened.first?.shards else {
            throw BackupError("the node's description of its cluster is not valid", "check the address in --http")
        }
        var header = BackupHeader(
            id: id,
            clusterID: withUnsafeBytes(of: clusterID.bigEndian) { Array($0) },
            time: UInt64(clamping: WallClock.milliseconds / 1_000),
            shardCount: shards,
            usesRedis: opened.contains { $0.usesRedis },
            isSalvaged: withoutQuorum
        )
        header.features = BackupHeader.Features(
            level: opened.map(\.level).reduce(1, max),
            encryptedPrefixes: Set(opened.flatMap(\.encryptedPrefixes)).sorted()
        )
        return header
    }

    /// Returns the node to read from for each shard.
    private func copyShards(_ count: Int) async throws -> [BackupNode] {
        var (attempts, nodes) = (0, nodes)
        while true {
            let answers = try await withoutQuorum ? salvage() : Self.cut(nodes)
            let copies = zip(nodes, answers).flatMap { node, answer in
                (answer?.copies ?? []).map { (node: node, at: $0) }
            }
            let sources = (0..<count).map { shard in
                copies.filter { $0.at.shard == shard }.max { ($0.at.term, $0.at.index) < ($1.at.term, $1.at.index) }?
                    .node
            }
            let missing = sources.indices.filter { sources[$0] == nil }.map(String.init).joined(separator: ", ")
            if missing.isEmpty { return sources.compactMap(\.self) }
            attempts += 1
            guard !withoutQuorum else { throw failure(missing) }
            // Waiting again for a node that hangs would delay everybody's writes again.
            nodes = zip(nodes, answers).filter { $1 != nil }.map(\.0)
            let now = (try? await ClusterRequests.cluster(nodes.map(\.address))) ?? cluster
            if mayRestart, !Set(now.nodes.map(\.name)).isSubset(of: cluster.nodes.map(\.name)) {
                throw MembersChanged()
            }
            let limit = now.mapVersion == cluster.mapVersion ? Self.maxAttempts : Self.maxAttemptsDuringMoves
            guard attempts < limit else { throw failure(missing) }
            try await Task.sleep(for: Self.attemptPause)
        }
    }

    /// Every node has answered the hold before any is released. That is the moment which the backup shows.
    private static func cut(_ nodes: [BackupNode]) async -> [BackupNode.Progress?] {
        let holds = await nodes.concurrently { try await $0.ask("POST", "/hold") }
        let releases = await nodes.concurrently { try await $0.ask("POST", "/release") }
        // A hold without an answer may have begun after the others had ended.
        return zip(holds, releases).map { hold, release in try? hold.flatMap { _ in release }.get() }
    }

    private func salvage() async throws -> [BackupNode.Progress?] {
        try await nodes.concurrently { try await $0.ask("POST", "/salvage", within: BackupNode.slowAnswer) }.map {
            try $0.get()
        }
    }

    private func failure(_ missing: String) -> HTTPError {
        let source = withoutQuorum ? "has a replica of" : "is the confirmed leader of"
        let lastResort = withoutQuorum ? "restore an earlier backup" : "use --without-quorum"
        // Nodes that refuse this command are running, and must not be given up for lost.
        let refusal = absent.compactMap { causes[$0.name] }.first { $0.isTLSFailure || $0.isDenial }
        return HTTPError(
            message: "no backup was written, because no node that answers \(source) these shards: \(missing)",
            remedy: refusal.map { "name each node with --http by an address that works; \($0.message)" }
                ?? "start the missing nodes, or name each node with --http; if they are lost for good, \(lastResort)",
            isUnreachable: true
        )
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclinePlacementCore
package import SynclinePorts
import SynclinePrimitives
import SynclineTelemetry

extension NodeAdministrator {
    package func overview() async -> ClusterOverview {
        let map = context.map
        let reports: [NodeID: NodeReport] = await ask(map.nodes.map { ($0.id, .report) })
        let replicas = Dictionary(grouping: reports.values.flatMap(\.replicas), by: \.shard)
        var overview = ClusterOverview()
        overview.nodes = members(of: map).map { ($0.status, reports[$0.id]) }
        let named = context.failover.namedAddress
        overview.sentinelNode = overview.nodes.first { named != nil && $0.member.clientAddress == named }?.member.name
        overview.shards = map.shardIDs.map { shard in
            // Those who vote are shown, because they make the quorum and can lead.
            let voters = (map[shard].holders + map[shard].leaving).filter(map[shard].voters.contains)
            let term = replicas[shard]?.map(\.term).max()
            return ShardOverview(
                shard: shard,
                position: HashRing.position(of: shard),
                replicas: map.names(voters),
                leader: replicas[shard]?.first { $0.term == term && $0.leader != nil }?.leader
            )
        }
        return overview
    }

    func report() async -> NodeReport {
        let (status, first) = (await status(), context.loops[0])
        let local = try? await first.loop.submit { (cache: first.cache.statistics, shortage: first.shortage) }.get()
        var report = NodeReport.vacant
        report.version = status.version
        report.isDrained = context.isDrained.load(ordering: .relaxed)
        report.problems = status.notReady
        if let shortage = local?.shortage { report.problems.append("it takes no new work because \(shortage.reason)") }
        report.replicas = status.shards.map { ReplicaReport($0) }
        let cache = local?.cache ?? CacheStatistics()
        let memory = context.memoryGuard.account.figures()
        report.figures = NodeReport.Figure.allCases.map { value(of: $0, status, cache, memory: memory) }
        return report
    }

    private func value(
        of figure: NodeReport.Figure,
        _ status: NodeStatus,
        _ cache: CacheStatistics,
        memory: MemoryFigures
    ) -> UInt64 {
        let (frontEnds, locks, queues) = (context.metrics.frontEnds, context.metrics.locks, context.metrics.queues)
        func total(_ name: String) -> UInt64 { queues.totals.first { $0.description.name.hasSuffix(name) }?.value ?? 0 }
        func lines(_ state: LineState) -> UInt64 { cache.lines[Int(state.rawValue)] }
        return switch figure {
        case .uptime: status.uptimeMilliseconds
        case .residentBytes: UInt64(ProcessStatistics.residentBytes() ?? 0)
        case .processorTime: UInt64((ProcessStatistics.cpuSeconds() ?? 0) * 1_000)
        case .connections: UInt64(clamping: frontEnds.respConnections.value + frontEnds.httpConnections.value)
        case .requests: frontEnds.commands.total
        case .errors: frontEnds.errors.total
        case .sessions: UInt64(clamping: locks.sessions.value)
        case .locks: UInt64(clamping: locks.objects.value)
        case .waiters: UInt64(clamping: locks.waiters.value)
        case .grants: locks.grants.value
        case .messages: UInt64(clamping: queues.messages.value)
        case .published: total("queue_published_messages_total")
        case .acked: total("queue_acked_messages_total")
        case .hits: cache.hits
        case .misses: cache.misses
        case .writes: cache.writes
        case .evictions: cache.evictions
        case .invalidations: cache.invalidationsReceived
        case .cacheBytes: cache.bytes
        case .cacheLimit: cache.limitBytes
        case .modified: lines(.modified)
        case .exclusive: lines(.exclusive)
        case .shared: lines(.shared)
        case .invalid: lines(.invalid)
        case .damage: context.metrics.damage.found.value
        case .damagedShards: UInt64(clamping: context.metrics.damage.shards.value + context.metrics.raft.halted.value)
        case .storeMemory: UInt64(clamping: memory[.store])
        case .copiesMemory: UInt64(clamping: memory[.copies])
        case .logMemory: UInt64(clamping: memory[.log])
        case .queuesMemory: UInt64(clamping: memory[.queues])
        case .locksMemory: UInt64(clamping: memory[.locks])
        case .connectionsMemory: UInt64(clamping: memory[.connections])
        case .requestsMemory: UInt64(clamping: memory[.requests])
        case .otherMemory: UInt64(clamping: memory[.other])
        case .memoryLimit: UInt64(context.memoryGuard.limit ?? 0)
        case .storeBytes: UInt64(memory.storeBytes)
        case .storeLimit: UInt64(memory.storeLimit)
        case .stringKeys: UInt64(memory.types[.string].keys)
        case .stringBytes: UInt64(memory.types[.string].bytes)
        case .hashKeys: UInt64(memory.types[.hash].keys)
        case .hashBytes: UInt64(memory.types[.hash].bytes)
        case .setKeys: UInt64(memory.types[.set].keys)
        case .setBytes: UInt64(memory.types[.set].bytes)
        case .zsetKeys: UInt64(memory.types[.zset].keys)
        case .zsetBytes: UInt64(memory.types[.zset].bytes)
        case .listKeys: UInt64(memory.types[.list].keys)
        case .listBytes: UInt64(memory.types[.list].bytes)
        case .streamKeys: UInt64(memory.types[.stream].keys)
        case .streamBytes: UInt64(memory.types[.stream].bytes)
        case .waitingClients: UInt64(clamping: context.metrics.cache.collections.waiting.value)
        case .channelMessages: context.metrics.cache.collections.published.value
        case .storeFull: UInt64(memory.keptShare * 100)
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica

/// The namespaces and names of a run, made once so that the run itself builds no strings.
struct NameTable {
    let namespaces: [Name]
    let locks: [Name]
    let semaphores: [Name]
    let elections: [Name]
    let shards: [Int]

    init(swarm: Swarm) {
        namespaces = (0..<swarm.namespaces).map { $0 == 0 ? Name.defaultNamespace : Name("space\($0)") }
        locks = (0..<swarm.names).map { Name("lock\($0)") }
        semaphores = (0..<max(1, swarm.names / 2)).map { Name("semaphore\($0)") }
        elections = (0..<max(1, swarm.names / 3)).map { Name("election\($0)") }
        shards = namespaces.map { Int(Router.shard(for: $0, count: swarm.shards).rawValue) }
    }

    /// Semaphores have a size that follows from their name, so that all clients agree on it.
    func limit(ofSemaphore position: Int) -> UInt64 { UInt64(position % 3 + 1) }
}

/// The lanes of a run's queues and of their dead-letter queues.
struct LaneTable {
    struct Lane {
        var name: Name
        var queue: Int
        var number: Int
        var shard: Int
        var settings: QueueSettings
        var isDeadLetter: Bool
    }

    /// By queue, then number; a queue's dead-letter lanes follow its own.
    let all: [Lane]
    /// Where each queue's lanes begin.
    private let starts: [Int]
    private let maps: [LaneMap]
    let keys: [Name] = ["key-a", "key-b", "key-c", "key-d"]
    let tenants: [Name] = ["tenant-a", "tenant-b", "tenant-c"]
    let dedups: [Name] = (0..<24).map { Name("id-\($0)") }

    init(swarm: Swarm) {
        var lanes: [Lane] = []
        var starts: [Int] = []
        var maps: [LaneMap] = []
        for (queue, settings) in swarm.queues.settings.enumerated() {
            let own = LaneMap(queue: Name("queue\(queue)"), lanes: Int(settings.lanes))
            starts.append(lanes.count)
            maps.append(own)
            var dead = QueueSettings()
            dead.lanes = settings.lanes
            dead.leaseMilliseconds = 1_000
            if swarm.queues.isApart { dead.maxLength = settings.maxLength / 2 }
            let deadName = swarm.queues.isApart ? "queue\(queue).dead" : "{queue\(queue)}.dead"
            let deadLanes = LaneMap(queue: Name(deadName), lanes: Int(settings.lanes))
            for (map, settings, isDead) in [(own, settings, false), (deadLanes, dead, true)] {
                for (number, name) in map.names.enumerated() {
                    let shard = Int(QueuePlacement.shard(ofLane: name, count: swarm.shards).rawValue)
                    lanes.append(
                        Lane(
                            name: name,
                            queue: queue,
                            number: number,
                            shard: shard,
                            settings: settings,
                            isDeadLetter: isDead
                        )
                    )
                }
            }
        }
        all = lanes
        self.starts = starts
        self.maps = maps
    }

    var queueCount: Int { maps.count }

    func lane(ofQueue queue: Int, key: Name) -> Int { starts[queue] + maps[queue].lane(forKey: key) }

    func lane(ofQueue queue: Int, turn: UInt64) -> Int { starts[queue] + maps[queue].lane(forTurn: turn) }
}

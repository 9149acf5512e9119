// SPDX-License-Identifier: Apache-2.0
import Glibc
package import Logging
package import NIOCore
import SynclineCacheCore
package import SynclinePlacementCore
package import SynclinePorts
package import SynclinePrimitives
package import SynclineReplica
package import SynclineStorage
package import SynclineTelemetry
package import SynclineWire

/// All that lies under an engine. The server gives it the system, and the simulator a world that follows from a seed.
/// The files, the clock and the random numbers are those with which the data directory was opened.
package struct NodeEnvironment {
    package typealias OnLoss = @Sendable (BackingStoreLoss) -> Void

    let directory: DataDirectory
    let loops: [any EventLoop]
    let links: any PeerLinks
    let workers: Workers
    let metrics: SynclineMetrics
    let log: Logger
    package var audit = Logger.audit
    /// The number of I/O threads, which are the last of the loops and have no shards.
    package var ioThreads = 0
    package var process = ProcessCalls()
    /// What connects to Redis, if that is the cache's backing store.
    package var makeBackingStore: ((@escaping OnLoss) throws -> any BackingStore)?
    package var observer: (any EngineObserver)?

    package init(
        directory: DataDirectory,
        loops: [any EventLoop],
        links: any PeerLinks,
        workers: Workers,
        metrics: SynclineMetrics,
        log: Logger
    ) {
        self.directory = directory
        self.loops = loops
        self.links = links
        self.workers = workers
        self.metrics = metrics
        self.log = log
    }
}

/// The links to the other nodes, which live on the first loop. They report to the engine's `PeerRelay`.
package protocol PeerLinks: AnyObject {
    /// An observer of each hello that has passed, which may call `setPeers` before the link is looked up.
    var onHello: (Hello) -> Void { get set }

    /// Returns false if a message was dropped. True promises nothing.
    @discardableResult
    func send(_ messages: [PeerMessage], to peer: NodeID) -> Bool
    func setPeers(_ peers: [PeerAddress])
    func follow(_ map: ClusterMap)
    func isConnected(_ peer: NodeID) -> Bool
    func traffic(with peer: NodeID) -> LinkTraffic
}

/// The queues for work that waits for the disk.
package struct Workers: Sendable {
    /// The queue that writes, installs and removes snapshots, one after the other.
    let helper: any WorkQueue
    /// The queues for reading old messages and for storing the map, neither of which may wait for a snapshot.
    let reader: any WorkQueue
    let map: any WorkQueue
    /// Stand-ins for the threads that the log and the journal would start.
    package var log: (any TimedWorkQueue)?
    package var journal: (any WorkQueue)?

    package init(helper: any WorkQueue, reader: any WorkQueue, map: any WorkQueue) {
        self.helper = helper
        self.reader = reader
        self.map = map
    }
}

/// What an engine asks of its process.
package struct ProcessCalls: Sendable {
    package var usedMemory: @Sendable () -> Int? = { ProcessStatistics.anonymousBytes() }
    /// The request to the allocator to give back what it keeps for later, which takes a while.
    package var trimMemory: @Sendable () -> Void = { _ = mallocTrim?(0) }
    /// The kernel's name for the machine's latest start, which is empty where it has none.
    package var bootID: @Sendable () -> [UInt8] = { systemBootID }
    /// The end of the process. In a simulation it returns, and nothing that the engine does afterwards has an effect.
    package var exit: @Sendable (_ status: Int32) -> Void = { Glibc.exit($0) }

    /// Swift's view of the C library lacks it.
    private static let mallocTrim = dlsym(nil, "malloc_trim").map {
        unsafeBitCast($0, to: (@convention(c) (Int) -> Int32).self)
    }

    private static let systemBootID: [UInt8] = {
        let file = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return [] }
        defer { close(file) }
        return [UInt8](unsafeUninitializedCapacity: JournalClock.maxBootBytes) { buffer, count in
            count = max(0, read(file, buffer.baseAddress, buffer.count))
        }
    }()
}

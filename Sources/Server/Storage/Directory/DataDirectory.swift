// SPDX-License-Identifier: Apache-2.0
import Glibc
import Synchronization
package import SynclinePlacementCore
package import SynclinePrimitives
package import SynclineWire

/// A node's place on disk: bound to one node of one cluster, and open in one process at a time.
///
/// ```
/// LOCK        held by flock(2) while open; holds the process id
/// identity    who this is (`NodeIdentity`)
/// inventory   what the node has synced, and so must find again (`Inventory`)
/// map         the newest cluster map that the node knows, from level 2 on
/// new         exists until level 2 if no older program has had the directory
/// founding    what the directory has promised while it had no identity (`EmptyDirectory`)
/// peers       in which incarnation each peer was last met (`KnownPeers`)
/// lineage     the directory's last starts (`Lineage`)
/// forgot      exists from a start that accepted a loss until leaders have filled all its replicas
/// rival       exists once an older cluster of the same names was met (`Rival`)
/// restoring   exists while a restore is unfinished
/// wal/        log segments
/// journal/    what the cache has acknowledged in mode `local` and the log may lack (`Journal`)
/// snapshots/  one folder per shard (`SnapshotDirectory`)
/// ```
package final class DataDirectory: Sendable {
    package let path: String
    /// The lock ends with this descriptor, so with the process at the latest.
    private let lock: File
    private let currentIdentity: Mutex<NodeIdentity>
    let currentMap: Mutex<ClusterMap?>
    package let peers: KnownPeers
    package let lineage: Lineage
    let inventory: InventoryFile
    let files: FileSystem
    package let clock: NodeClock
    package let random: RandomSource
    /// The source of segment names. It is a separate object, so that whoever names segments does not keep the directory
    /// locked.
    let segmentNames: BodySegmentNames

    package var identity: NodeIdentity { currentIdentity.withLock { $0 } }
    package var node: NodeID { identity.node }
    /// The bytes that are free on the disk, if that is known.
    package var freeBytes: Int? { files.calls.freeBytes(lock.descriptor) }
    var logPath: String { path + "/wal" }
    var snapshotPath: String { path + "/snapshots" }
    var journalPath: String { path + "/journal" }
    private var identityPath: String { path + "/identity" }

    /// Opens the directory, making it when it does not exist, and begins a new incarnation.
    ///
    /// - Parameters:
    ///   - clusterID: sixteen bytes; nil takes what is on disk, or random ones for a new directory.
    ///   - restoreID: only a new directory takes it.
    ///   - shardCount: of the cluster; cannot change later.
    ///   - configuration: of the cluster; nil for a node alone. From level 2 on, the identity alone has this and
    ///     `shardCount`, and they are not compared.
    ///   - member: only a new directory takes it, and then begins at level 2.
    ///   - acceptsLoss: peers that have met this node with newer data shall talk to it all the same, and the files
    ///     are not compared with the inventory.
    package static func open(
        path: String,
        nodeName: String,
        clusterID: [UInt8]? = nil,
        restoreID: UInt64? = nil,
        shardCount: UInt32,
        configuration: ClusterConfiguration? = nil,
        member: (node: NodeID, map: ClusterMap)? = nil,
        acceptsLoss: Bool = false,
        calls: FileSystemCalls = .system,
        clock: NodeClock = .system,
        random: RandomSource = .system
    ) throws(StorageError) -> DataDirectory {
        invariant(clusterID.map { $0.count == 16 } ?? true, "a cluster id has sixteen bytes")
        let files = FileSystem(calls)
        let lock = try Self.lock(path, files)
        let identityPath = path + "/identity"
        let configuration = configuration ?? ClusterConfiguration(names: [nodeName], copies: 1)
        var identity: NodeIdentity
        var map = member?.map
        if let stored = try Self.identity(at: path, calls: calls) {
            guard !stored.isRemoved else { throw .removed(path: path) }
            if let rival = try Rival.read(path, files) { throw .younger(path: path, thanThatOf: rival.member) }
            guard acceptsLoss || !files.exists(path + "/copy") else { throw .copy(path: path) }
            identity = stored
            map = try Self.map(at: path, of: stored, calls: calls)
            // A crash may have come between the first map and the identity's new form.
            if map != nil { identity.member = identity.node }
            try identity.expect(nodeName, clusterID, shardCount, configuration, path: identityPath)
        } else {
            try expectNoLog(path, files)
            identity = NodeIdentity(
                clusterID: clusterID ?? ClusterID.make { UInt8(truncatingIfNeeded: random.next()) },
                nodeName: nodeName,
                shardCount: shardCount,
                incarnation: 0,
                nonce: 0,
                configuration: configuration,
                hasLog: false,
                restoreID: restoreID,
                member: member?.node
            )
            try prepare(path, files, map: map, isNewCluster: !acceptsLoss)
        }
        return try start(
            after: identity,
            in: path,
            lock: lock,
            map: map,
            acceptsLoss: acceptsLoss,
            files: files,
            clock: clock,
            random: random
        )
    }

    /// Writes the identity, the inventory and the lineage of a new incarnation. Each vouches for the one before it.
    private static func start(
        after last: NodeIdentity,
        in path: String,
        lock: consuming File,
        map: ClusterMap?,
        acceptsLoss: Bool,
        files: FileSystem,
        clock: NodeClock,
        random: RandomSource
    ) throws(StorageError) -> DataDirectory {
        var identity = last
        let isNew = identity.incarnation == 0
        var found = try checkedInventory(path, files, identity: identity, map: map, acceptsLoss: acceptsLoss)
        if acceptsLoss || found.hasForgotten { try noteLoss(path, files) }
        found.hasForgotten = files.exists(path + "/forgot")
        identity.incarnation &+= 1
        // Nobody has opened a directory once for every second since 1970, so this is above what any peer has met.
        if acceptsLoss { identity.incarnation = max(identity.incarnation, clock.unixMilliseconds / 1_000) }
        identity.nonce = random.next()
        try begin(identity, in: path, files)
        found[.identity] = identity.incarnation
        found.nonce = identity.nonce
        let inventory = try InventoryFile(found, in: path, files)
        let lineage = try extendLineage(
            path,
            files,
            by: identity,
            inventory: inventory,
            born: isNew ? clock.unixMilliseconds : nil,
            forgets: acceptsLoss
        )
        let peers = KnownPeers(try KnownPeers.read(in: path, files).memory, inventory: inventory)
        return DataDirectory(
            path,
            lock: lock,
            identity,
            lineage,
            map: map,
            peers: peers,
            inventory: inventory,
            files: files,
            clock: clock,
            random: random
        )
    }

    private static func begin(_ identity: NodeIdentity, in path: String, _ files: FileSystem) throws(StorageError) {
        let bytes = identity.encoded()
        try io { () throws(FileFailure) in
            while true {
                do throws(FileFailure) {
                    try files.replaceFile(path + "/identity", with: bytes)
                    break
                } catch {
                    // Btrfs keeps so short a file among its metadata, and needs room even to write over it.
                    guard error.shortage == .space,
                        SegmentPreparer.giveUpRoom(in: path + "/wal", files)
                            || SnapshotReserve.giveUpRoom(in: path + "/snapshots", files)
                    else { throw error }
                }
            }
            // Its ticket must not bring a directory that is emptied by hand back as the same node.
            if files.exists(path + "/founding") { try files.removeDurably(path + "/founding") }
            try files.makeDirectories(path + "/wal")
            try files.makeDirectories(path + "/snapshots")
            try files.makeDirectories(path + "/journal")
        }
    }

    private init(
        _ path: String,
        lock: consuming File,
        _ identity: NodeIdentity,
        _ lineage: Lineage,
        map: ClusterMap?,
        peers: KnownPeers,
        inventory: InventoryFile,
        files: FileSystem,
        clock: NodeClock,
        random: RandomSource
    ) {
        (self.path, self.peers, self.lineage) = (path, peers, lineage)
        self.lock = lock
        self.inventory = inventory
        self.currentIdentity = Mutex(identity)
        currentMap = Mutex(map)
        segmentNames = BodySegmentNames(node: identity.node.rawValue, nonce: identity.nonce)
        self.files = files
        self.clock = clock
        self.random = random
    }

    /// Notes that the log exists from now on.
    func noteLog() throws(StorageError) { try changeIdentity { $0.hasLog = true } }

    /// The change is durable on return.
    func changeIdentity(_ change: (inout NodeIdentity) -> Void) throws(StorageError) {
        try currentIdentity.withLock { current throws(StorageError) in
            var next = current
            change(&next)
            guard next != current else { return }
            try io { () throws(FileFailure) in try files.replaceFile(identityPath, with: next.encoded()) }
            current = next
        }
    }

    /// Makes the directory if it is missing, and returns its lock.
    static func lock(_ path: String, _ files: FileSystem) throws(StorageError) -> File {
        let lock = try io { () throws(FileFailure) in
            try files.makeDirectories(path)
            return try File(path + "/LOCK", O_RDWR | O_CREAT, calls: files.calls)
        }
        try take(lock)
        return lock
    }

    /// A process that is just ending, or a child between fork and exec, may still hold the lock for a moment.
    private static let lockTries = 50

    static func take(_ lock: borrowing File) throws(StorageError) {
        var tries = 0
        while !lock.tryLock() {
            switch errno {
            case EINTR:
                continue
            case EWOULDBLOCK where tries < lockTries:
                tries += 1
                usleep(10_000)
            case EWOULDBLOCK:
                let bytes = (try? lock.read(32, at: 0)) ?? []
                let text = String(decoding: bytes.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
                throw .locked(path: lock.path, pid: Int32(text))
            default:
                throw .io(FileFailure(operation: "lock", path: lock.path, code: errno))
            }
        }
        // For whoever finds the directory locked; the lock itself is the kernel's. Not vital, so a full disk that
        // cannot take it is no reason to refuse.
        let process = Array("\(getpid())\n".utf8)
        try? lock.write(process, at: 0)
        try? lock.truncate(to: process.count)
    }
}

extension NodeIdentity {
    fileprivate func expect(
        _ givenName: String,
        _ givenCluster: [UInt8]?,
        _ givenShards: UInt32,
        _ givenConfiguration: ClusterConfiguration,
        path: String
    ) throws(StorageError) {
        func expect<Value: Equatable>(_ what: String, _ onDisk: Value, _ given: Value) throws(StorageError) {
            if onDisk != given { throw .wrongIdentity(path: path, what: what, onDisk: "\(onDisk)", given: "\(given)") }
        }
        try expect("node", nodeName, givenName)
        try expect("cluster", clusterText, Self.hex(givenCluster ?? clusterID))
        guard member == nil else { return }
        try expect("a cluster with shard count", shardCount, givenShards)
        try expect("a cluster of", configuration, givenConfiguration)
    }
}

extension DataDirectory {
    /// Tells whether the directory belongs to a node already; false when it does not exist.
    package static func isBound(_ path: String) -> Bool { FileSystemCalls.system.exists(path + "/identity") }

    /// Reads the identity without taking the lock. Returns nil if the directory belongs to no node.
    package static func identity(at path: String, calls: FileSystemCalls = .system) throws(StorageError)
        -> NodeIdentity?
    {
        try NodeIdentity.format.read(path + "/identity", FileSystem(calls), NodeIdentity.init(decoding:))
    }
}

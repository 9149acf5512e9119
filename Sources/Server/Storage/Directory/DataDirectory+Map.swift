// SPDX-License-Identifier: Apache-2.0
import Glibc
import Synchronization
package import SynclinePlacementCore
import SynclinePrimitives

/// A node that holds no replica of the system shard has no log to read the cluster map from, so every node keeps it in
/// a file. The map is always written before the identity that needs it, so a crash never leaves such an identity alone.
extension DataDirectory {
    private static let mapFormat = ChecksummedFile(magic: "SYNCCMAP", version: 3, name: "a cluster map")

    /// The map on disk, or nil at feature level 1.
    package var storedMap: ClusterMap? { currentMap.withLock { $0 } }

    /// Whether the directory began in a first start or a restore, and its cluster is still forming. One of the first
    /// release is at level 1 too, but has keys in all shards.
    package var isNewCluster: Bool { storedMap == nil && files.exists(path + "/new") }

    /// The map is durable on return, unless a newer one is there already. From the first map on, the programs of
    /// level 1 refuse the directory.
    package func store(_ map: ClusterMap) throws(StorageError) {
        invariant(map.isFormed, "a map of level 1 comes from the settings")
        try currentMap.withLock { current throws(StorageError) in
            guard map.version > current?.version ?? 0 else { return }
            try Self.write(map, in: path, files)
            inventory.note { $0[.map] = map.version }
            if current == nil { try? files.remove(path + "/new") }
            current = map
        }
        try changeIdentity { $0.member = $0.node }
    }

    /// Notes that the node is no member any more. The directory cannot be opened again.
    package func markRemoved() throws(StorageError) {
        try changeIdentity { ($0.member, $0.isRemoved) = ($0.node, true) }
    }

    /// Reads the map without taking the lock. Returns nil at level 1.
    package static func map(at path: String, of identity: NodeIdentity, calls: FileSystemCalls = .system)
        throws(StorageError) -> ClusterMap?
    {
        let map = try mapFormat.read(path + "/map", FileSystem(calls), ClusterMap.init(decoding:))
        guard map != nil || identity.member == nil else {
            throw .damagedIdentity(path: path + "/map", reason: "it is missing")
        }
        if let level = map?.level, level > ClusterMap.newestLevel {
            let detail = "it is at feature level \(level); this server knows up to \(ClusterMap.newestLevel)"
            throw .newerFormat(path: path + "/map", detail: detail)
        }
        return map
    }

    /// Writes what must be there before the first identity, and removes what an earlier attempt left.
    static func prepare(_ path: String, _ files: FileSystem, map: ClusterMap?, isNewCluster: Bool)
        throws(StorageError)
    {
        try io { () throws(FileFailure) in
            for name in ["map", "new", "forgot", "rival", "copy", "sealed"] { try files.remove("\(path)/\(name)") }
            // The directory is synced with the identity.
            if map == nil, isNewCluster { _ = try File(path + "/new", O_WRONLY | O_CREAT, calls: files.calls) }
        }
        if let map { try write(map, in: path, files) }
    }

    private static func write(_ map: ClusterMap, in path: String, _ files: FileSystem) throws(StorageError) {
        let bytes = mapFormat.encode { $0.put(map) }
        try io { () throws(FileFailure) in try files.replaceFile(path + "/map", with: bytes) }
    }
}

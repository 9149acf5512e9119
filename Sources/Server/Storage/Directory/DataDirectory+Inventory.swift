// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePlacementCore
import SynclinePrimitives
import SynclineWire

/// A start compares the small files with the inventory before it changes any. The log and the journal do so for theirs.
extension DataDirectory {
    /// Returns the inventory with which the next start begins.
    static func checkedInventory(
        _ path: String,
        _ files: FileSystem,
        identity: NodeIdentity,
        map: ClusterMap?,
        acceptsLoss: Bool
    ) throws(StorageError) -> Inventory {
        let stored = try InventoryFile.read(in: path, files)
        var found = Inventory()
        found.serial = (stored?.serial ?? 0) + 1
        found.owner = identity.ownerHash
        found[.identity] = identity.incarnation
        found[.map] = map?.version ?? 0
        found[.peers] = try KnownPeers.read(in: path, files).revision
        found[.sealed] = try readPrefixes(path, files).revision
        guard identity.incarnation > 0, !acceptsLoss else { return found }
        found[.lineage] = try readLineage(path, files).revision
        if let stored, stored.owner == found.owner {
            guard stored[.identity] <= identity.incarnation else {
                throw .missingOrOlder(path + "/identity", in: files)
            }
            // The log's end moves only forward, whichever program has had the directory since.
            found.logEnd = stored.logEnd
        }
        guard let stored, stored.nonce == identity.nonce else {
            // The lineage tells whether the last start kept an inventory, which that of an older program does not.
            guard found[.lineage] == identity.incarnation else { return found }
            let file = "\(path)/\(InventoryFile.name)"
            let isDamaged = stored == nil && files.exists(file)
            throw isDamaged ? .lostData(path: file, finding: "is damaged") : .missingOrOlder(file, in: files)
        }
        for file in Inventory.SmallFile.allCases where found[file] < stored[file] {
            // An operator removes it to make the node forget a prefix. Those in use are in the nodes' settings.
            if file == .sealed, !files.exists(file.path(in: path)) { continue }
            throw .missingOrOlder(file.path(in: path), in: files)
        }
        found.hasForgotten = stored.hasForgotten
        found.firstLogSegment = stored.firstLogSegment
        found.journal = stored.journal
        return found
    }

    /// A directory that has lost its identity must not pass for a new one.
    static func expectNoLog(_ path: String, _ files: FileSystem) throws(StorageError) {
        let names = (try? files.list(path + "/wal")) ?? []
        guard SegmentKind.log.numbers(among: names).isEmpty else {
            throw .damagedIdentity(path: path + "/identity", reason: "it is missing")
        }
    }
}

extension NodeIdentity {
    fileprivate var ownerHash: UInt64 {
        clusterID.reduce(StableHash.combine(node.rawValue, restoreID ?? 0)) { StableHash.combine($0, UInt64($1)) }
    }
}

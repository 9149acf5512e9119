// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePlacementCore
import SynclinePrimitives

/// Holds one of the data directories `node-1`, `node-2`, … in a folder that several processes share.
///
/// The claim is a lock of its own, because the directory's lock is released between an empty start and the first
/// opening.
package final class PoolClaim: Sendable {
    package let name: String
    private let lock: File

    /// Takes the free directory that the cluster needs most, or makes the next one.
    package init(pool: String) throws(StorageError) {
        let files = FileSystem(.system)
        let present = try io { () throws(FileFailure) in
            try files.makeDirectories(pool)
            return try files.list(pool)
        }
        let all = (1...PlacementLimits.members).map { "node-\($0)" }
        for name in Self.ranked(all.filter(present.contains), in: pool) + all.filter({ !present.contains($0) }) {
            let file = try io { () throws(FileFailure) in
                try files.makeDirectories("\(pool)/\(name)")
                return try File("\(pool)/\(name)/CLAIM", O_RDWR | O_CREAT, calls: files.calls)
            }
            if file.tryLock() {
                self.name = name
                lock = file
                return
            }
            guard errno == EWOULDBLOCK else { throw .io(FileFailure(operation: "lock", path: file.path, code: errno)) }
        }
        throw .locked(path: pool, pid: nil)
    }

    /// After scaling down, fewer processes start than there are directories, and they must take those that hold the
    /// majorities. A directory cannot know that it was replaced while it lay unused, so the newest map of all decides.
    private static func ranked(_ names: [String], in pool: String) -> [String] {
        let members = names.map { name -> (node: NodeID, map: ClusterMap)? in
            let path = "\(pool)/\(name)"
            guard let identity = try? DataDirectory.identity(at: path), !identity.isRemoved,
                let map = try? DataDirectory.map(at: path, of: identity)
            else { return nil }
            return (identity.node, map)
        }
        let newest = members.compactMap { $0?.map }.max { $0.version < $1.version }
        func need(_ place: Int) -> Int {
            guard let member = members[place], let node = newest?.node(member.node) else { return 0 }
            return node.state == .down ? 1 : 2
        }
        return names.indices.sorted { (need($1), $0) < (need($0), $1) }.map { names[$0] }
    }
}

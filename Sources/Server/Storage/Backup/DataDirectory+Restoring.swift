// SPDX-License-Identifier: Apache-2.0
import Glibc

/// A restore fills the directory in place, because it is often a mount point that cannot be renamed. Until the restore
/// is complete, a marker keeps nodes from starting with some of their shards empty.
extension DataDirectory {
    static let contents = ["identity", "peers", "lineage", InventoryFile.name, "wal", "snapshots", "journal"]
    /// The marker allows files to be removed, so a file that merely has its name does not count.
    private static let markerText = Array("syncline restore has not finished\n".utf8)

    private static func marker(_ path: String) -> String { path + "/restoring" }

    package static func isRestoreUnfinished(_ path: String) -> Bool {
        (try? FileSystem(.system).readStart(of: marker(path), markerText.count)) == markerText
    }

    private static func checkUnused(_ path: String) throws {
        guard
            isRestoreUnfinished(path)
                || (contents + ["restoring"]).allSatisfy({ !FileSystem(.system).exists("\(path)/\($0)") })
        else {
            throw BackupError(
                "\(path) holds a node's data, which is never overwritten",
                "stop that node and move its directory aside, or choose another with --data-dir"
            )
        }
    }

    /// Sets the marker and removes what an unfinished restore left behind. A node's data is never removed.
    package static func beginRestore(_ path: String) throws {
        try checkUnused(path)
        let files = FileSystem(.system)
        let lock = try Self.lock(path, files)
        // Whoever held the lock may have filled the directory meanwhile.
        try checkUnused(path)
        try files.replaceFile(marker(path), with: markerText)
        for name in contents { try removeTree("\(path)/\(name)", files) }
        _ = consume lock
    }

    package func finishRestore() throws(FileFailure) { try files.removeDurably(Self.marker(path)) }

    static func removeTree(_ path: String, _ files: FileSystem) throws(FileFailure) {
        do {
            try files.remove(path)
        } catch {
            guard error.code == EISDIR else { throw error }
            for name in try files.list(path) { try removeTree("\(path)/\(name)", files) }
            _ = try retrying("remove", path) { files.calls.rmdir(path) }
        }
    }
}

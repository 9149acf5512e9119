// SPDX-License-Identifier: Apache-2.0
import Glibc

/// A folder of dated backups. A new one waits in the subfolder `pending` until it is known to be good, so whatever ends
/// a run, the folder itself has only backups that count.
package final class BackupFolder {
    private let path: String
    private let name: String
    private let files = FileSystem(.system)
    /// It is locked, so that no other run removes what this one is writing.
    private let pending: File

    /// - Parameter date: The present moment as `20270104T203000.123Z`, so that the names sort by age.
    package init(path: String, date: String) throws {
        try FileSystem(.system).makeDirectories(path + "/pending")
        let pending = try File(path + "/pending", O_RDONLY, calls: .system)
        guard pending.tryLock() else {
            throw BackupError("another backup is being written into \(path)", "wait until it has ended")
        }
        self.path = path
        self.pending = pending
        name = "syncline-\(date).backup"
        // Only a killed run leaves these, and their room may be needed now.
        for partial in try files.list(path + "/pending")
        where partial.wholeMatch(of: #/syncline-\d{8}T\d{6}\.\d{3}Z\.backup\.\d+\.partial/#) != nil {
            try files.remove("\(path)/pending/\(partial)")
        }
    }

    /// The place at which the new backup is to be written.
    package var pendingPath: String { "\(pending.path)/\(name)" }

    package var finalPath: String { "\(path)/\(name)" }

    /// Removes what earlier runs could not upload, so that a long outage does not fill the disk.
    package func removeEarlierPending(ofCluster cluster: [UInt8]) throws(FileFailure) {
        for earlier in try others(in: pending.path, ofCluster: cluster) { try files.remove(earlier) }
    }

    /// Makes the new backup count, and returns the paths of the old ones that it has removed. The new one always stays,
    /// even if the clock has gone back.
    package func accept(keeping count: Int, ofCluster cluster: [UInt8]) throws(FileFailure) -> [String] {
        try files.renameDurably(pendingPath, to: finalPath)
        var surplus = try others(in: path, ofCluster: cluster)
        var kept = 1
        // A damaged file must not take the place of a whole one.
        while kept < count, let newest = surplus.popLast() {
            if (try? BackupReader.verify(path: newest)) != nil { kept += 1 }
        }
        for old in surplus { try files.remove(old) }
        return surplus
    }

    /// Returns the oldest first. Those of other clusters are left out, or a cluster that was made anew by mistake would
    /// replace the backups of the real one with empty ones.
    private func others(in folder: String, ofCluster cluster: [UInt8]) throws(FileFailure) -> [String] {
        try files.list(folder)
            .filter { $0 != name && $0.wholeMatch(of: #/syncline-\d{8}T\d{6}\.\d{3}Z\.backup/#) != nil }
            .map { "\(folder)/\($0)" }
            .filter { path in
                var reader = try? BackupReader(path: path)
                return (try? reader?.header())?.clusterID == cluster
            }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The time of the last backup outlasts a restart in a file of its own, which older programs pass over.
extension DataDirectory {
    private static let lastBackupFormat = ChecksummedFile(magic: "SYNCLAST", version: 1, name: "a backup's time")

    private var lastBackupPath: String { path + "/last-backup" }

    /// A Unix time in seconds, or 0. Only monitoring needs it, so a damaged file counts as none.
    package var lastBackup: UInt64 {
        let time = try? Self.lastBackupFormat.read(lastBackupPath, files) { reader throws(DecodingError) in
            try reader.u64()
        }
        return time ?? 0
    }

    package func store(lastBackup time: UInt64) throws(FileFailure) {
        try files.replaceFile(lastBackupPath, with: Self.lastBackupFormat.encode { $0.u64(time) })
    }
}

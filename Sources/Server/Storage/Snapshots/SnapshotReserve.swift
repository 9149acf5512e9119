// SPDX-License-Identifier: Apache-2.0
import Glibc

/// Room for a small snapshot on a full disk. Only a snapshot lets old parts of the log go, and the bodies of messages
/// that are gone; without it a purge would free nothing where somebody else has taken the last block.
struct SnapshotReserve: Sendable {
    let path: String
    /// The size of the reserve, or 0 to keep none.
    let bytes: Int
    let files: FileSystem

    /// Takes the room back once there is some.
    func refill() {
        guard bytes > 0, let file = try? File(path, O_WRONLY | O_CREAT, calls: files.calls) else { return }
        guard let size = try? file.size(), size < bytes else { return }
        if (try? file.allocate(bytes)) == nil { _ = files.calls.unlink(path) }
    }

    /// False when there is none.
    func release() -> Bool { bytes > 0 && files.calls.unlink(path) == 0 }
}

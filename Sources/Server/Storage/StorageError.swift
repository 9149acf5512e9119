// SPDX-License-Identifier: Apache-2.0
import Glibc
package import SynclinePrimitives

/// A system call that failed.
package struct FileFailure: Error, Equatable, Sendable, CustomStringConvertible {
    package var operation: String
    package var path: String
    /// `errno`
    package var code: Int32

    /// Set when the call failed for want of something that comes back, which says nothing about the disk's health.
    package var shortage: Shortage? {
        switch code {
        case ENOSPC, EDQUOT: .space
        case EMFILE, ENFILE: .descriptors
        case ENOMEM: .memory
        default: nil
        }
    }

    package var description: String { "\(operation) \(path) failed: \(Self.text(of: code))" }

    static func text(of code: Int32) -> String {
        withUnsafeTemporaryAllocation(of: CChar.self, capacity: 128) { buffer in
            guard let base = buffer.baseAddress, strerror_r(code, base, buffer.count) == 0 else {
                return "error \(code)"
            }
            return String(cString: base)
        }
    }
}

/// Why the disk cannot serve. Every description ends with what to do next.
package enum StorageError: Error, Equatable, Sendable {
    /// A system call failed; nothing that was acknowledged is affected.
    case io(FileFailure)
    /// A write or sync of the log failed: what is on disk is unknown, and asking again would hide it (the kernel may
    /// have dropped the dirty pages and marked them clean). The process must end; the next start reads what is there.
    case fatal(FileFailure)
    /// The disk has no room, or the process no descriptors or memory, for what was asked. Nothing of the refused call
    /// was written; it may be repeated.
    case short(FileFailure)
    /// Another process, with this id if it is known, has the data directory open.
    case locked(path: String, pid: Int32?)
    case wrongIdentity(path: String, what: String, onDisk: String, given: String)
    /// The directory's node has left the cluster or was removed from it.
    case removed(path: String)
    /// The directory's cluster has met an older one of the same names, in which this node is a member.
    case younger(path: String, thanThatOf: String)
    /// The cluster has turned the directory away as a copy of a member's.
    case copy(path: String)
    case newerFormat(path: String, detail: String)
    case damagedIdentity(path: String, reason: String)
    /// Bytes that were durable are not what was written. `offset` is in the file.
    case damaged(path: String, offset: Int, reason: String)
    /// A file is missing, shorter or older than the inventory says. `finding` continues a sentence about it.
    case lostData(path: String, finding: String)
    /// The directory had a log and has none now.
    case logMissing(path: String)
    case damagedSnapshot(path: String, shard: ShardID, reason: String)
    /// A chunk that does not belong to the snapshot it names, or whose checksum is wrong: the sender's fault.
    case badChunk(shard: ShardID, reason: String)
    /// A message that the shard's state holds has its body neither in a segment nor in the log.
    case missingBody(shard: ShardID, id: UInt64)
    /// A single record above what the format can hold, in bytes.
    case recordTooLarge(bytes: UInt64)
    case closed
}

extension StorageError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .io(let failure):
            "\(failure). Check that the path exists, that this user may write to it and that the disk is healthy."
        case .fatal(let failure):
            "\(failure). The log cannot be trusted past this point, so the process ends; check the disk, then restart."
        case .short(let failure):
            switch failure.shortage ?? .files {
            case .space, .followerDisks: "\(failure). New work is refused until space is freed on that disk."
            case .descriptors: "\(failure). New work is refused until files or connections are closed; raise the limit."
            case .memory, .memoryLimit, .followerMemory:
                "\(failure). New work is refused until memory is freed on that machine."
            case .files: "\(failure). New work is refused until that disk accepts files again; check its health."
            }
        case .locked(let path, let pid):
            "\(path) is in use by \(pid.map { "process \($0)" } ?? "another process"). "
                + "Stop it, or give this node another data directory."
        case .wrongIdentity(let path, let what, let onDisk, let given):
            "\(path) belongs to \(what) \(onDisk), not \(given). Point the node at its own data directory, or correct "
                + "its configuration."
        case .removed(let path):
            "\(path) belongs to a node that has left its cluster or was removed from it. To join anew, empty the "
                + "directory or start with --rejoin."
        case .younger(let path, let member):
            "\(path) belongs to a cluster that was founded while \(member) was away, and \(member) is in an older "
                + "cluster with the same names. Move the directory aside to join that one. If this cluster is the "
                + "one to keep, empty the directory of \(member) and delete \(path)/rival."
        case .copy(let path):
            "\(path) is a copy of the directory of a member, and the cluster has turned it away. To look at its data, "
                + "restore a backup. If the member's own directory is lost, empty this one."
        case .newerFormat(let path, let detail):
            "\(path): \(detail). Start the newer version that wrote it."
        case .damagedIdentity(let path, let reason):
            "\(path) is damaged (\(reason)). If the node does not start, \(rebuild)."
        case .damaged(let path, let offset, let reason):
            "\(path) is damaged at byte \(offset): \(reason). Nothing was changed. If the node does not start, "
                + "\(rebuild)."
        case .lostData(let path, let finding):
            "\(path) \(finding), so the disk has lost data that this node had synced. Check the disk, and \(rebuild). "
                + "If no other node has the data, restore a backup, or keep the directory and start once with "
                + "--accept-data-loss to go on with what is left."
        case .logMissing(let path):
            "\(path) holds no log although this node has written one. Check the disk, and \(rebuild)."
        case .damagedSnapshot(let path, let shard, let reason):
            "\(path), the snapshot of shard \(shard), is damaged (\(reason)), and the log does not reach back to an "
                + "older one. If the node does not start, \(rebuild)."
        case .badChunk(let shard, let reason):
            "a snapshot chunk of shard \(shard) was refused: \(reason). The sender starts over."
        case .missingBody(let shard, let id):
            "the body of message \(id) of shard \(shard) is in no segment and not in the log. No snapshot was taken, "
                + "so the log keeps growing. Keep a copy of its disk for a bug report, and \(rebuild)."
        case .recordTooLarge(let bytes):
            "a record of \(bytes) bytes is more than the format can hold. Lower the batch or message limits."
        case .closed:
            "the log is closed."
        }
    }
}

private let rebuild =
    "move the directory aside so that the node joins anew (with --accept-data-loss if the cluster has never had all "
    + "its founders or has lost its majority; see docs/OPERATING.md)"

extension StorageError {
    var isForLackOfSpace: Bool { if case .io(let failure) = self { failure.shortage == .space } else { false } }
}

// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePrimitives

/// An open file; closed when it goes out of scope.
struct File: ~Copyable, Sendable {
    /// Messages name the file by this path.
    private(set) var path: String
    let descriptor: Int32
    private let calls: FileSystemCalls

    /// `flags` as for open(2); O_CLOEXEC is added.
    init(_ path: String, _ flags: Int32, mode: mode_t = 0o600, calls: FileSystemCalls) throws(FileFailure) {
        self.path = path
        self.calls = calls
        descriptor = try retrying("open", path) { calls.open(path, flags | O_CLOEXEC, mode) }
    }

    deinit { calls.close(descriptor) }

    /// Renames the open file and makes its new name durable.
    mutating func renameDurably(to newPath: String) throws(FileFailure) {
        try FileSystem(calls).renameDurably(path, to: newPath)
        path = newPath
    }

    /// Writes all the bytes, however many calls that takes.
    func write(_ bytes: [UInt8], at offset: Int) throws(FileFailure) {
        try write(bytes, 0..<bytes.count, at: offset)
    }

    /// Writes `bytes[range]`.
    func write(_ bytes: [UInt8], _ range: Range<Int>, at offset: Int) throws(FileFailure) {
        var done = 0
        while done < range.count {
            let written = bytes.withUnsafeBytes { whole in
                let rest = whole[(range.lowerBound + done)..<range.upperBound]
                return calls.pwrite(descriptor, UnsafeRawBufferPointer(rebasing: rest), offset + done)
            }
            if written > 0 {
                done += written
            } else if written == 0 {
                // Not allowed for a regular file; better reported than repeated for ever.
                throw FileFailure(operation: "write", path: path, code: EIO)
            } else if errno != EINTR {
                throw FileFailure(operation: "write", path: path, code: errno)
            }
        }
    }

    /// Up to `count` bytes from `offset`; fewer only at the end of the file.
    func read(_ count: Int, at offset: Int) throws(FileFailure) -> [UInt8] {
        var failure: FileFailure?
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            while filled < count {
                let room = UnsafeMutableRawBufferPointer(rebasing: UnsafeMutableRawBufferPointer(buffer)[filled...])
                let got = calls.pread(descriptor, room, offset + filled)
                if got > 0 {
                    filled += got
                } else if got == 0 {
                    return
                } else if errno != EINTR {
                    failure = FileFailure(operation: "read", path: path, code: errno)
                    return
                }
            }
        }
        if let failure { throw failure }
        return bytes
    }

    func size() throws(FileFailure) -> Int {
        let size = calls.size(descriptor)
        try check("stat", size < 0 ? -1 : 0)
        return size
    }

    func truncate(to bytes: Int) throws(FileFailure) {
        _ = try retrying("truncate", path) { calls.ftruncate(descriptor, bytes) }
    }

    /// Bytes that are free on the file's disk for everybody; zero when that cannot be found out.
    func freeBytes() -> Int { calls.freeBytes(descriptor) ?? 0 }

    /// Reserves blocks, so that later writes below `offset + bytes` cannot run out of space.
    func allocate(_ bytes: Int, from offset: Int = 0) throws(FileFailure) {
        while true {
            let code = calls.fallocate(descriptor, offset, bytes)
            if code == 0 { return }
            if code != EINTR { throw FileFailure(operation: "allocate", path: path, code: code) }
        }
    }

    /// Has btrfs overwrite the blocks of a new file in their place, as other filesystems do. By itself it writes all to
    /// new ones, and a full disk then has none even for a file that does not grow.
    func keepBlocks() { calls.keepBlocks(descriptor) }

    /// The next read then shows what the disk has, and not what memory remembers of it.
    func uncache(_ length: Int = 0, at offset: Int = 0) { calls.uncache(descriptor, offset, length) }

    /// Returns false, with `errno` set, if the lock cannot be had at once.
    func tryLock() -> Bool { calls.lock(descriptor) == 0 }

    /// Never retries, even after EINTR: a sync that failed once may "succeed" again with the pages lost.
    func syncData() throws(FileFailure) { try check("fdatasync", calls.fdatasync(descriptor)) }

    func sync() throws(FileFailure) { try check("fsync", calls.fsync(descriptor)) }

    private func check(_ operation: String, _ status: Int32) throws(FileFailure) {
        guard status == 0 else { throw FileFailure(operation: operation, path: path, code: errno) }
    }
}

func retrying(_ operation: String, _ path: String, _ call: () -> Int32) throws(FileFailure) -> Int32 {
    while true {
        let result = call()
        if result >= 0 { return result }
        if errno != EINTR { throw FileFailure(operation: operation, path: path, code: errno) }
    }
}

/// Whole-file and directory operations.
final class FileSystem: Sendable {
    let calls: FileSystemCalls

    init(_ calls: FileSystemCalls) { self.calls = calls }

    func exists(_ path: String) -> Bool { calls.exists(path) }

    /// Returns nil when there is no such file.
    func readFile(_ path: String) throws(FileFailure) -> [UInt8]? { try readStart(of: path, nil) }

    /// The first `limit` bytes, or all; nil when there is no such file.
    func readStart(of path: String, _ limit: Int?) throws(FileFailure) -> [UInt8]? {
        try ifPresent { () throws(FileFailure) in
            let file = try File(path, O_RDONLY, calls: calls)
            let size = try file.size()
            return try file.read(min(size, limit ?? size), at: 0)
        }
    }

    /// Replaces `path` so that after a crash it holds either the old bytes or the new ones, and after return the new.
    func replaceFile(_ path: String, with bytes: [UInt8]) throws(FileFailure) {
        let temporary = path + ".tmp"
        do throws(FileFailure) {
            let file = try File(temporary, O_WRONLY | O_CREAT | O_TRUNC, calls: calls)
            file.keepBlocks()
            try file.write(bytes, at: 0)
            try file.sync()
            try rename(temporary, to: path)
        } catch {
            _ = calls.unlink(temporary)
            guard error.shortage == .space, try overwriteSector(path, with: bytes) else { throw error }
            return
        }
        try syncDirectory(parent(of: path))
    }

    /// The bytes that a disk writes either whole or not at all.
    static let sectorBytes = 512

    /// Writes over a short file in its own block, which a full disk still allows.
    ///
    /// - Returns: false when the file is missing or too long, or has another length, which would not change in the same
    ///   moment as the bytes.
    private func overwriteSector(_ path: String, with bytes: [UInt8]) throws(FileFailure) -> Bool {
        guard bytes.count <= Self.sectorBytes, exists(path) else { return false }
        let file = try File(path, O_WRONLY, calls: calls)
        guard try file.size() == bytes.count else { return false }
        try file.write(bytes, at: 0)
        try file.sync()
        return true
    }

    /// Renames within one directory and makes the new name durable.
    func renameDurably(_ from: String, to path: String) throws(FileFailure) {
        // Opened first: without a descriptor nothing has happened yet.
        let directory = try File(parent(of: path), O_RDONLY | O_DIRECTORY, calls: calls)
        try rename(from, to: path)
        #if PLANTED_BUGS
            if calls.plantedBug == .folderNotSynced { return }
        #endif
        try directory.sync()
    }

    /// The new name is not durable before the directory is synced.
    func rename(_ from: String, to path: String) throws(FileFailure) {
        guard calls.rename(from, path) == 0 else { throw FileFailure(operation: "rename", path: path, code: errno) }
    }

    func syncDirectory(_ path: String) throws(FileFailure) {
        let directory = try File(path, O_RDONLY | O_DIRECTORY, calls: calls)
        try directory.sync()
    }

    /// Removes a file durably; not an error when it is gone already.
    func removeDurably(_ path: String) throws(FileFailure) {
        try remove(path)
        try syncDirectory(parent(of: path))
    }

    /// A missing file is not an error. The removal is not durable before the directory is synced.
    func remove(_ path: String) throws(FileFailure) {
        guard calls.unlink(path) == 0 || errno == ENOENT else {
            throw FileFailure(operation: "remove", path: path, code: errno)
        }
    }

    /// Makes `path` and what is missing above it, each durable in its parent.
    func makeDirectories(_ path: String) throws(FileFailure) {
        if calls.mkdir(path) == 0 { return try syncDirectory(parent(of: path)) }
        switch errno {
        case EEXIST:
            // Whoever made it may have failed or died before the sync. A parent that is not ours had no such attempt.
            do { try syncDirectory(parent(of: path)) } catch {
                guard [EACCES, EPERM, EINVAL, EROFS].contains(error.code) else { throw error }
            }
        case ENOENT where parent(of: path) != path:
            try makeDirectories(parent(of: path))
            guard calls.mkdir(path) == 0 || errno == EEXIST else {
                throw FileFailure(operation: "make directory", path: path, code: errno)
            }
            try syncDirectory(parent(of: path))
        default:
            throw FileFailure(operation: "make directory", path: path, code: errno)
        }
    }

    /// Names of the entries, in byte order, without `.` and `..`.
    func list(_ path: String) throws(FileFailure) -> [String] {
        guard let names = calls.list(path) else { throw FileFailure(operation: "list", path: path, code: errno) }
        return names.sorted()
    }

    func parent(of path: String) -> String {
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }
}

/// Runs a step whose failure leaves earlier promises intact.
func io<Result: ~Copyable>(_ body: () throws(FileFailure) -> Result) throws(StorageError) -> Result {
    do throws(FileFailure) { return try body() } catch { throw .io(error) }
}

/// Runs a step on a file or directory that may not exist, and returns nil if it does not.
func ifPresent<Result>(_ body: () throws(FileFailure) -> Result?) throws(FileFailure) -> Result? {
    do throws(FileFailure) {
        return try body()
    } catch {
        if error.code == ENOENT { return nil }
        throw error
    }
}

/// Writes a number with leading zeros, so that file names sort by it.
func padded(_ number: some BinaryInteger, to width: Int, radix: Int = 10) -> String {
    let digits = String(number, radix: radix)
    return String(repeating: "0", count: max(0, width - digits.utf8.count)) + digits
}

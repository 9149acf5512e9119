// SPDX-License-Identifier: Apache-2.0
package import Glibc

/// All system calls on a node's files, as values, so that a test can make one fail and the simulator can replace them.
/// Each returns what the call of the same name in libc does, with `errno` set.
package struct FileSystemCalls: Sendable {
    package static let system = FileSystemCalls()

    package var open: @Sendable (_ path: String, _ flags: Int32, mode_t) -> Int32 = { Glibc.open($0, $1, $2) }
    package var close: @Sendable (Int32) -> Void = { Glibc.close($0) }
    package var pread: @Sendable (Int32, UnsafeMutableRawBufferPointer, _ offset: Int) -> Int = {
        Glibc.pread($0, $1.baseAddress, $1.count, off_t($2))
    }
    package var pwrite: @Sendable (Int32, UnsafeRawBufferPointer, _ offset: Int) -> Int = {
        Glibc.pwrite($0, $1.baseAddress, $1.count, off_t($2))
    }
    package var fdatasync: @Sendable (Int32) -> Int32 = { Glibc.fdatasync($0) }
    package var fsync: @Sendable (Int32) -> Int32 = { Glibc.fsync($0) }
    /// posix_fallocate(3), which returns the error itself. It writes every block where the filesystem cannot reserve.
    package var fallocate: @Sendable (Int32, _ offset: Int, _ bytes: Int) -> Int32 = {
        posix_fallocate($0, off_t($1), off_t($2))
    }
    package var ftruncate: @Sendable (Int32, _ bytes: Int) -> Int32 = { Glibc.ftruncate($0, off_t($1)) }
    package var rename: @Sendable (_ from: String, _ to: String) -> Int32 = { Glibc.rename($0, $1) }
    package var unlink: @Sendable (String) -> Int32 = { Glibc.unlink($0) }
    package var mkdir: @Sendable (String) -> Int32 = { Glibc.mkdir($0, 0o700) }
    package var rmdir: @Sendable (String) -> Int32 = { Glibc.rmdir($0) }
    package var exists: @Sendable (String) -> Bool = { access($0, F_OK) == 0 }
    /// An exclusive flock(2) that does not wait.
    package var lock: @Sendable (Int32) -> Int32 = { flock($0, LOCK_EX | LOCK_NB) }
    /// The file's length, or -1.
    package var size: @Sendable (Int32) -> Int = { file in
        var status = stat()
        return fstat(file, &status) == 0 ? Int(status.st_size) : -1
    }
    /// The names in a folder without `.` and `..`, or nil after a failure.
    package var list: @Sendable (String) -> [String]? = { path in
        guard let stream = opendir(path) else { return nil }
        defer { closedir(stream) }
        var names: [String] = []
        while let entry = readdir(stream) {
            let name = withUnsafeBytes(of: &entry.pointee.d_name) { bytes in
                String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
            }
            if name != ".", name != ".." { names.append(name) }
        }
        return names
    }
    /// The bytes that are free for everybody on the file's disk, if that is known.
    package var freeBytes: @Sendable (Int32) -> Int? = { file in
        var facts = statvfs()
        guard fstatvfs(file, &facts) == 0 else { return nil }
        let (bytes, overflow) = UInt64(facts.f_bavail).multipliedReportingOverflow(by: UInt64(facts.f_frsize))
        return overflow ? .max : Int(clamping: bytes)
    }
    /// The request not to copy the file's blocks on a write.
    package var keepBlocks: @Sendable (Int32) -> Void = { file in
        let getFlags: UInt = 0x8008_6601
        let setFlags: UInt = 0x4008_6602
        let noCopyOnWrite = 0x80_0000
        var flags = 0
        guard ioctl(file, getFlags, &flags) == 0 else { return }
        flags |= noCopyOnWrite
        _ = ioctl(file, setFlags, &flags)
    }
    /// The request to drop a part of the file from the page cache.
    package var uncache: @Sendable (Int32, _ offset: Int, _ bytes: Int) -> Void = {
        posix_fadvise($0, $1, $2, POSIX_FADV_DONTNEED)
    }
    #if PLANTED_BUGS
        package var plantedBug: PlantedStorageBug?
    #endif
}

#if PLANTED_BUGS
    /// Mistakes about files, which only test builds have and the simulator must find.
    package enum PlantedStorageBug: String, Sendable {
        /// `renameDurably` does not sync the folder.
        case folderNotSynced
        /// A log that has lost synced records passes for one that a crash has torn.
        case lossTakenForTear
    }
#endif

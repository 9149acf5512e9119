// SPDX-License-Identifier: Apache-2.0
import Glibc
import Synchronization
import SynclineSimFiles

@testable import SynclineStorage

/// Counts the system calls that change a disk and makes them fail from some call on, or one of them.
///
/// It remembers what was synced, so that a test can go on with what a power cut would have left at worst: files with
/// their last synced bytes under their last synced names. As on ext4 and XFS, a sync writes the pages that were changed
/// since the one before, and one that fails leaves them readable and takes them for written.
final class FaultyDisk: Sendable {
    enum Fault: Sendable {
        /// The calls before this one take effect, no later one does: the process is gone.
        case stop(at: Int)
        /// Only this call fails.
        case fail(at: Int, code: Int32)
        /// From this write on there is no room.
        case full(from: Int)
    }

    private struct State {
        var fault: Fault?
        var count = 0
        var hasTripped = false
        var synced: [ino_t: [UInt8]] = [:]
        /// What the next sync has to write.
        var changed: [ino_t: [Range<Int>]] = [:]
        /// Removed files, whose numbers may be given to others.
        var removed: Set<ino_t> = []
        var names: [String: [String: ino_t]] = [:]
    }

    private let state = Mutex(State())

    /// Whether a call has failed since the fault was set.
    var hasTripped: Bool { state.withLock { $0.hasTripped } }

    func set(_ fault: Fault?) {
        state.withLock { state in
            state.fault = fault
            state.count = 0
            if fault != nil { state.hasTripped = false }
        }
    }

    private var trips: Bool { trips(isWrite: false) }

    /// Whether this call is to fail; sets `errno`.
    private func trips(isWrite: Bool) -> Bool {
        let code: Int32? = state.withLock { state in
            let code: Int32?
            switch state.fault {
            case .stop(let at): code = state.count >= at ? EIO : nil
            case .fail(let at, let failure): code = state.count == at ? failure : nil
            case .full(let from):
                guard isWrite else { return nil }
                code = state.count >= from ? ENOSPC : nil
            case nil: code = nil
            }
            state.count += 1
            if code != nil { state.hasTripped = true }
            return code
        }
        if let code { errno = code }
        return code != nil
    }

    var calls: FileSystemCalls {
        if let disk = TestDisk.simulated {
            var calls = TestDisk.calls
            calls.pwrite = { self.trips(isWrite: true) ? -1 : TestDisk.calls.pwrite($0, $1, $2) }
            calls.fsync = { file in
                guard self.trips else { return TestDisk.calls.fsync(file) }
                disk.failSync(of: file)
                return -1
            }
            calls.fdatasync = calls.fsync
            calls.rename = { self.trips ? -1 : TestDisk.calls.rename($0, $1) }
            calls.unlink = { self.trips ? -1 : TestDisk.unlink($0) }
            return calls
        }
        var calls = FileSystemCalls.system
        calls.pwrite = { self.trips(isWrite: true) ? -1 : self.write($0, $1, $2) }
        calls.fdatasync = { self.trips ? self.failSync($0) : self.noteSync($0) }
        calls.fsync = { self.trips ? self.failSync($0) : self.noteSync($0) }
        calls.rename = { self.trips ? -1 : self.replacing($1, by: Glibc.rename($0, $1)) }
        calls.unlink = { self.trips ? -1 : self.replacing($0, by: Glibc.unlink($0)) }
        return calls
    }

    private static let pageBytes = 4096

    private func write(_ descriptor: Int32, _ bytes: UnsafeRawBufferPointer, _ offset: Int) -> Int {
        let written = Glibc.pwrite(descriptor, bytes.baseAddress, bytes.count, off_t(offset))
        guard written > 0 else { return written }
        let first = offset / Self.pageBytes
        let end = (offset + written + Self.pageBytes - 1) / Self.pageBytes
        let inode = Self.status(of: descriptor).st_ino
        state.withLock { $0.changed[inode, default: []].append(first * Self.pageBytes..<end * Self.pageBytes) }
        return written
    }

    /// - Parameter result: of the call, made while the old file's number is known.
    private func replacing(_ path: String, by result: @autoclosure () -> Int32) -> Int32 {
        var old = stat()
        let isThere = stat(path, &old) == 0
        let result = result()
        if isThere, result == 0 { state.withLock { _ = $0.removed.insert(old.st_ino) } }
        return result
    }

    private func failSync(_ descriptor: Int32) -> Int32 {
        let (code, inode) = (errno, Self.status(of: descriptor).st_ino)
        state.withLock { $0.changed[inode] = nil }
        errno = code
        return -1
    }

    private func noteSync(_ descriptor: Int32) -> Int32 {
        let status = Self.status(of: descriptor)
        let path = Self.path(of: descriptor)
        if status.st_mode & S_IFMT == S_IFDIR {
            var names: [String: ino_t] = [:]
            for name in (try? FileSystem(.system).list(path)) ?? [] {
                var entry = stat()
                if stat(path + "/" + name, &entry) == 0 { names[name] = entry.st_ino }
            }
            state.withLock { $0.names[path] = names }
        } else if let bytes = try? FileSystem(.system).readFile(path) {
            state.withLock { state in
                var disk = state.removed.remove(status.st_ino) == nil ? state.synced[status.st_ino] ?? [] : []
                disk = Array(disk.prefix(bytes.count))
                disk += Array(repeating: 0, count: bytes.count - disk.count)
                for range in state.changed.removeValue(forKey: status.st_ino) ?? [] {
                    let range = range.clamped(to: 0..<bytes.count)
                    disk.replaceSubrange(range, with: bytes[range])
                }
                state.synced[status.st_ino] = disk
            }
        }
        return 0
    }

    private static func status(of descriptor: Int32) -> stat {
        var status = stat()
        fstat(descriptor, &status)
        return status
    }

    private static func path(of descriptor: Int32) -> String {
        var buffer = [UInt8](repeating: 0, count: 4096)
        let count = readlink("/proc/self/fd/\(descriptor)", &buffer, buffer.count)
        return String(decoding: buffer.prefix(max(0, count)), as: UTF8.self)
    }

    /// Puts into `folder` what was durable of `original`.
    func leave(_ original: String, in folder: String) throws {
        TestDirectory.remove(folder)
        TestDisk.mkdir(folder)
        for name in TestDisk.simulated?.syncedNames(in: original) ?? [] {
            let bytes = TestDisk.simulated?.syncedBytes(of: original + "/" + name)
            try TestDirectory.overwrite(folder + "/" + name, bytes ?? [])
        }
        let (names, synced) = state.withLock { ($0.names[original] ?? [:], $0.synced) }
        for (name, inode) in names { try TestDirectory.overwrite(folder + "/" + name, synced[inode] ?? []) }
    }
}

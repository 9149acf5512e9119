// SPDX-License-Identifier: Apache-2.0
import Glibc
import Synchronization
package import SynclinePrimitives
package import SynclineStorage

/// A disk in memory that is as bad as a real one may be. It loses what was not synced, names included. It also tears
/// writes, fills up, damages files and fails any call.
///
/// It is unchecked because of `tree`, which is touched only under `lock`.
package final class SimFileSystem: @unchecked Sendable {
    package enum Call: Sendable { case read, write, sync, name }

    /// A function that is asked before each call, and returns the `errno` with which that fails.
    package typealias Gate = @Sendable (Call) -> Int32?

    private let lock = Mutex(())
    private var tree = FileTree()

    package init() {}

    private func withTree<Value>(_ body: (inout FileTree) throws -> Value) rethrows -> Value {
        var value: Value?
        try lock.withLock { _ in value = try body(&tree) }
        guard let value else { invariantFailure("a call that did not fail has a result") }
        return value
    }

    /// Returns nil, with `errno` set, if the call fails.
    private func attempt<Value>(refusal: Int32?, _ body: (inout FileTree) throws -> Value) -> Value? {
        do {
            if let refusal { throw FileTree.Errno(code: refusal) }
            return try withTree(body)
        } catch {
            errno = (error as? FileTree.Errno)?.code ?? EIO
            return nil
        }
    }

    private func status(refusal: Int32?, _ body: (inout FileTree) throws -> Void) -> Int32 {
        attempt(refusal: refusal, body) == nil ? -1 : 0
    }

    /// Returns the system calls for one process.
    package func calls(gate: @escaping Gate = { _ in nil }) -> FileSystemCalls {
        var calls = FileSystemCalls.system
        calls.open = { path, flags, _ in
            self.attempt(refusal: gate(flags & O_CREAT == 0 ? .read : .name)) { try $0.open(path, flags: flags) } ?? -1
        }
        calls.close = { file in self.withTree { $0.close(file) } }
        calls.pread = { file, buffer, offset in
            self.attempt(refusal: gate(.read)) { try $0.read(file, into: buffer, at: offset) } ?? -1
        }
        calls.pwrite = { file, bytes, offset in
            self.attempt(refusal: gate(.write)) { try $0.write(file, bytes, at: offset) } ?? -1
        }
        calls.fsync = { file in
            let refusal = gate(.sync)
            if refusal == EIO { self.failSync(of: file) }
            return self.status(refusal: refusal) { try $0.file(file).sync() }
        }
        calls.fdatasync = calls.fsync
        calls.fallocate = { file, offset, bytes in
            self.status(refusal: gate(.write)) { try $0.allocate(file, upTo: offset + bytes) } == 0 ? 0 : errno
        }
        calls.ftruncate = { file, bytes in self.status(refusal: gate(.write)) { try $0.file(file).resize(to: bytes) } }
        calls.rename = { from, to in self.status(refusal: gate(.name)) { try $0.rename(from, to: to) } }
        calls.unlink = { path in self.status(refusal: gate(.name)) { try $0.remove(path, isFolder: false) } }
        calls.mkdir = { path in self.status(refusal: gate(.name)) { try $0.create(path, isFolder: true) } }
        calls.rmdir = { path in self.status(refusal: gate(.name)) { try $0.remove(path, isFolder: true) } }
        calls.exists = { path in self.withTree { $0.find(path) != nil } }
        calls.lock = { file in self.status(refusal: nil) { try $0.lock(file) } }
        calls.size = { file in self.attempt(refusal: nil) { try $0.file(file).bytes.count } ?? -1 }
        calls.list = { path in self.attempt(refusal: gate(.read)) { try $0.folder(path).names.keys } }
        calls.freeBytes = { _ in self.withTree { $0.freeBytes } }
        calls.keepBlocks = { _ in }
        calls.uncache = { _, _, _ in }
        return calls
    }

    // MARK: Accidents

    package func failSync(of file: Int32) { withTree { try? $0.file(file).failSync() } }

    /// The process has ended. What it has written stays in the page cache.
    package func closeAll() { withTree { $0.closeAll() } }

    /// Returns the disk that a power cut, or a snapshot of the volume, would leave now.
    package func afterPowerCut(_ tear: Tear, _ random: inout SeededRandom) -> SimFileSystem {
        let left = SimFileSystem()
        withTree { tree in
            left.tree.root = tree.root.afterPowerCut(tear, &random)
            left.tree.capacity = tree.capacity
        }
        return left
    }

    /// Lets somebody else take all room but so many bytes, or with nil give it back.
    package func fill(leaving free: Int?) {
        withTree { tree in tree.capacity = free.map { tree.root.usedBytes + $0 } }
    }

    /// Writes a file out, as the kernel does by itself after a while.
    package func writeBack(_ path: String) { withTree { $0.find(path)?.sync() } }

    package func damage(_ path: String, _ change: (inout [UInt8]) -> Void) {
        withTree { $0.find(path)?.damage(change) }
    }

    // MARK: What the disk has

    package func isDamaged(_ path: String) -> Bool { withTree { $0.find(path)?.isDamaged == true } }

    package func syncedNames(in folder: String) -> [String] {
        withTree { $0.find(folder, isSynced: true)?.syncedNames.keys ?? [] }
    }

    /// Returns what every power cut would leave of the file, or nil if that may take its name.
    package func syncedBytes(of path: String) -> [UInt8]? { withTree { $0.find(path, isSynced: true)?.syncedBytes } }
}

// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclineSimFiles
import SynclineStorage
import Testing

/// The disk under these tests. `make test` runs them on both, which shows that the simulated one is like a real one.
enum TestDisk {
    static let simulated = getenv("SYNCLINE_SIMULATED_DISK") == nil ? nil : SimFileSystem()
    static let calls = simulated?.calls() ?? .system

    @discardableResult static func unlink(_ path: String) -> Int32 { calls.unlink(path) }
    @discardableResult static func mkdir(_ path: String) -> Int32 { calls.mkdir(path) }
    @discardableResult static func rmdir(_ path: String) -> Int32 { calls.rmdir(path) }
}

extension FileSystemCalls {
    static var tested: FileSystemCalls { TestDisk.calls }
}

extension Tag {
    /// A test of code that uses only the real disk.
    @Tag static var realDisk: Tag
}

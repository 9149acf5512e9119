// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePrimitives
import SynclineSimFiles
import Testing

@testable import SynclineStorage

@Suite("The simulated disk")
struct SimFileSystemTests {
    private let disk = SimFileSystem()
    private var files: FileSystem { FileSystem(disk.calls()) }

    /// Returns what many power cuts leave of a file.
    private func remains(of path: String, _ tear: Tear) -> Set<[UInt8]?> {
        var random = SeededRandom(seed: 1)
        return Set((0..<200).map { _ in disk.afterPowerCut(tear, &random).syncedBytes(of: path) })
    }

    @Test("a synced file may lose its name until its folder is synced")
    func names() throws {
        let file = try File("/a", O_WRONLY | O_CREAT, calls: files.calls)
        try file.write([1], at: 0)
        try file.sync()
        #expect(remains(of: "/a", .prefix) == [nil, [1]])
        try files.syncDirectory("/")
        #expect(remains(of: "/a", .prefix) == [[1]])
        try files.rename("/a", to: "/b")
        #expect(remains(of: "/a", .everything) == [[1]] && remains(of: "/b", .holes) == [nil, [1]])
    }

    @Test("an append is torn at any byte, and what was synced before it stays")
    func tornAppend() throws {
        try files.replaceFile("/a", with: [1])
        try File("/a", O_WRONLY, calls: files.calls).write([2, 3], at: 1)
        #expect(remains(of: "/a", .everything) == [[1]])
        #expect(remains(of: "/a", .prefix) == [[1], [1, 0, 0], [1, 2, 0], [1, 2, 3]])
        #expect(remains(of: "/a", .flipped).count > 4 && remains(of: "/a", .flipped).allSatisfy { $0?.first == 1 })
    }

    @Test("sectors that are written over reach the disk whole, and in any order")
    func holes() throws {
        func sectors(_ values: [UInt8]) -> [UInt8] { values.flatMap { repeatElement($0, count: 512) } }
        try files.replaceFile("/a", with: sectors([1, 1]))
        try File("/a", O_WRONLY, calls: files.calls).write(sectors([2, 2]), at: 0)
        #expect(remains(of: "/a", .holes) == Set([[1, 1], [1, 2], [2, 1], [2, 2]].map(sectors)))
    }

    @Test("after a failed sync the bytes can be read, and the next sync does not write them")
    func failedSync() throws {
        try files.replaceFile("/a", with: [1])
        let file = try File("/a", O_RDWR, calls: disk.calls { $0 == .sync ? EIO : nil })
        try file.write([2], at: 0)
        #expect(throws: FileFailure.self) { try file.sync() }
        try File("/a", O_RDWR, calls: files.calls).sync()
        #expect(try files.readFile("/a") == [2] && disk.syncedBytes(of: "/a") == [1])
    }

    @Test("a full disk writes what fits, and has room again when a file is removed")
    func full() throws {
        try files.replaceFile("/old", with: [1])
        disk.fill(leaving: 4_096)
        let file = try File("/a", O_RDWR | O_CREAT, calls: files.calls)
        let bytes = [UInt8](repeating: 1, count: 5_000)
        let failure = #expect(throws: FileFailure.self) { try file.write(bytes, at: 0) }
        #expect(try failure?.code == ENOSPC && files.readFile("/a")?.count == 4_096)
        try files.remove("/old")
        try file.write(bytes, at: 0)
    }
}

// SPDX-License-Identifier: Apache-2.0
import Glibc
import Testing

@testable import SynclineStorage

@Suite("The file of a backup", .tags(.realDisk))
struct BackupFileTests {
    private let folder = TestDirectory()
    private let files = FileSystem(.system)
    private var path: String { folder.path + "/backup" }
    private var header = BackupHeader(
        id: 7,
        clusterID: Array(1...16),
        time: 1_800_000_000,
        shardCount: 1,
        usesRedis: false,
        isSalvaged: true
    )

    init() { header.features = .init(level: 6, encryptedPrefixes: ["card:", ""]) }

    private func write(ids: [UInt64] = [5, 9], messages: UInt64 = 2) throws -> [UInt8] {
        let writer = try BackupWriter(path: path)
        let bodies = BackupRecord.bodies(ids.map { .init(id: $0, bytes: [UInt8($0)]) })
        for record in [.header(header), .state([1]), .state([2]), bodies, .end(keys: 3, messages: messages)] {
            try writer.append(BackupRecord(sealed: record.sealed()))
        }
        try writer.finish()
        return try #require(try files.readFile(path))
    }

    private func read(_ bytes: [UInt8]) throws -> [UInt8] {
        try File(path, O_WRONLY | O_TRUNC, calls: .system).write(bytes, at: 0)
        var reader = try BackupReader(path: path)
        let found = try reader.header()
        #expect(found == header)
        var content = try reader.state()
        try reader.forEachBody { content += $0.bytes }
        try reader.finish()
        return content
    }

    @Test("it reads back whole, and every changed, missing or added byte is noticed")
    func damage() throws {
        let bytes = try write()
        #expect(try read(bytes) == [1, 2, 5, 9])
        for place in bytes.indices {
            var changed = bytes
            changed[place] ^= 0x40
            #expect(throws: BackupError.self) { try read(changed) }
            #expect(throws: BackupError.self) { try read(Array(bytes[..<place])) }
        }
        #expect(throws: BackupError.self) { try read(bytes + [0]) }
    }

    @Test("a record that is missing as a whole is noticed")
    func missingRecord() throws {
        var bytes = try write()
        let start = try #require(bytes.firstRange(of: [3, 0, 0, 0, 2, 1, 1])).lowerBound
        bytes.removeSubrange(start..<start + 11)
        #expect(throws: BackupError.self) { try read(bytes) }
    }

    @Test("bodies that are out of order or too few are refused", arguments: [[9, 5], [5, 5], [5]] as [[UInt64]])
    func bodies(ids: [UInt64]) throws {
        let bytes = try write(ids: ids)
        #expect(throws: BackupError.self) { try read(bytes) }
    }

    @Test("an unfinished backup leaves no file, and a finished one is not overwritten")
    func names() throws {
        try BackupWriter(path: path).append(.header(header))
        #expect(try files.list(folder.path).isEmpty)
        let slower = try BackupWriter(path: path)
        _ = try write()
        #expect(throws: FileFailure.self) { try slower.finish() }
        #expect(throws: BackupError.self) { try write() }
    }
}

// SPDX-License-Identifier: Apache-2.0
import Glibc
import Synchronization
import SynclinePrimitives

/// The file that holds a directory's `Inventory`. Any thread may use it.
///
/// Data is noted after its own sync, and struck off durably before it is removed. Whichever state of this file a power
/// cut leaves, it therefore asks for no more than the disk has, and a note needs no sync.
///
/// The file has two copies. A note may change the second while the kernel writes it out, so a power cut can leave that
/// one torn. The first changes only just before a sync.
final class InventoryFile: Sendable {
    static let name = "inventory"
    static let pageBytes = 4096
    private static let format = ChecksummedFile(magic: "SYNCINVE", version: 1, name: "an inventory")
    private static let zeros = [UInt8](repeating: 0, count: FileSystem.sectorBytes)

    private let directory: String
    private let files: FileSystem
    private let file: SharedFile?
    private let inventory: Mutex<Inventory>
    /// The serial of the first copy. It has its own lock, so that no note waits for a sync.
    private let syncedSerial: Mutex<UInt64>

    var current: Inventory { inventory.withLock { $0 } }
    /// False if the disk was too full for the file, which must not stop a start.
    var isKept: Bool { file != nil }

    /// The inventory is durable on return.
    init(_ first: Inventory, in directory: String, _ files: FileSystem) throws(StorageError) {
        self.directory = directory
        self.files = files
        inventory = Mutex(first)
        syncedSerial = Mutex(first.serial)
        file = try Self.begin(first, path: "\(directory)/\(Self.name)", files)
    }

    private static func begin(_ first: Inventory, path: String, _ files: FileSystem) throws(StorageError) -> SharedFile?
    {
        let page = encode(first) + [UInt8](repeating: 0, count: pageBytes - FileSystem.sectorBytes)
        do throws(FileFailure) {
            if !files.exists(path) { try files.replaceFile(path, with: page + page) }
            let file = try File(path, O_WRONLY, calls: files.calls)
            try file.write(page + page, at: 0)
            try file.sync()
            return SharedFile(file)
        } catch {
            guard error.shortage == .space else { throw .io(error) }
            return nil
        }
    }

    /// Returns the newer valid copy, or nil if the file is missing or has none.
    static func read(in directory: String, _ files: FileSystem) throws(StorageError) -> Inventory? {
        let path = "\(directory)/\(name)"
        let bytes = try io { () throws(FileFailure) in try files.readFile(path) }
        guard let bytes, bytes.count >= 2 * pageBytes else { return nil }
        let copies = [0, pageBytes].compactMap { start in
            let sector = Array(bytes[start..<start + FileSystem.sectorBytes])
            return try? format.decode(sector, of: path, Inventory.init(decoding:))
        }
        return copies.max { $0.serial < $1.serial }
    }

    private static func encode(_ inventory: Inventory) -> [UInt8] {
        format.encode { writer in
            writer.put(inventory)
            let padding = FileSystem.sectorBytes - MemoryLayout<UInt32>.size - writer.count
            writer.raw(zeros, from: 0, to: padding)
        }
    }

    /// Notes what has become durable. If the write fails, the file merely asks for less.
    func note(_ change: (inout Inventory) -> Void) {
        inventory.withLock { inventory in
            change(&inventory)
            inventory.serial += 1
            try? file?.file.write(Self.encode(inventory), at: Self.pageBytes)
        }
    }

    /// Removes a file once the inventory on the disk no longer asks for it.
    func remove(_ path: String, strikingOff change: (inout Inventory) -> Void) throws(FileFailure) {
        note(change)
        try sync()
        try files.removeDurably(path)
    }

    /// Makes the notes durable. It may be repeated after a failure, because it writes them again.
    func sync() throws(FileFailure) {
        try syncedSerial.withLock { serial throws(FileFailure) in
            let newest = current
            guard let file, newest.serial != serial else { return }
            try file.file.write(Self.encode(newest), at: 0)
            try file.file.syncData()
            serial = newest.serial
        }
    }

    /// Replaces a file durably, with a revision behind its content. By default that is the next one.
    func replace(
        _ small: Inventory.SmallFile,
        format: ChecksummedFile,
        revision: UInt64? = nil,
        content: (inout ByteWriter) -> Void
    ) throws(StorageError) {
        let revision = revision ?? current[small] + 1
        let bytes = format.encode { writer in
            content(&writer)
            writer.u64(revision)
        }
        try io { () throws(FileFailure) in try files.replaceFile(small.path(in: directory), with: bytes) }
        note { $0[small] = revision }
    }
}

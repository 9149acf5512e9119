// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePrimitives

/// The names and the open files of a simulated disk, with the rules of the system calls.
struct FileTree {
    struct Errno: Error { let code: Int32 }

    var root = Inode(isFolder: true)
    /// The bytes that all files together may take.
    var capacity: Int?
    private var openFiles = OrderedMap<Int32, (inode: Inode, holdsLock: Bool)>()
    /// The numbers are never used again, so a process that has died cannot close its successor's files.
    private var lastDescriptor: Int32 = 1 << 24

    var freeBytes: Int { capacity.map { max(0, $0 - root.usedBytes) } ?? 1 << 40 }

    func find(_ path: some StringProtocol, isSynced: Bool = false) -> Inode? {
        path.utf8.split(separator: UInt8(ascii: "/")).reduce(root) { folder, name in
            (isSynced ? folder?.syncedNames : folder?.names)?[String(decoding: name, as: UTF8.self)]
        }
    }

    func file(_ descriptor: Int32) throws(Errno) -> Inode {
        guard let found = openFiles[descriptor] else { throw Errno(code: EBADF) }
        return found.inode
    }

    func folder(_ path: some StringProtocol) throws(Errno) -> Inode {
        guard let found = find(path) else { throw Errno(code: ENOENT) }
        guard found.isFolder else { throw Errno(code: ENOTDIR) }
        return found
    }

    private func place(of path: String) throws(Errno) -> (folder: Inode, name: String) {
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return (root, path) }
        return (try folder(path[..<slash]), String(path[slash...].dropFirst()))
    }

    mutating func open(_ path: String, flags: Int32) throws(Errno) -> Int32 {
        let inode: Inode
        if let found = find(path), flags & O_EXCL == 0 {
            inode = found
        } else {
            guard flags & O_CREAT != 0 else { throw Errno(code: ENOENT) }
            inode = try create(path, isFolder: false)
        }
        if inode.isFolder, flags & O_ACCMODE != O_RDONLY { throw Errno(code: EISDIR) }
        if flags & O_TRUNC != 0 { inode.resize(to: 0) }
        lastDescriptor += 1
        openFiles[lastDescriptor] = (inode, false)
        return lastDescriptor
    }

    mutating func close(_ descriptor: Int32) { openFiles[descriptor] = nil }

    mutating func closeAll() { openFiles.removeAll() }

    mutating func lock(_ descriptor: Int32) throws(Errno) {
        let inode = try file(descriptor)
        let isTaken = openFiles.contains { $0.key != descriptor && $0.value.inode === inode && $0.value.holdsLock }
        guard !isTaken else { throw Errno(code: EWOULDBLOCK) }
        openFiles[descriptor] = (inode, true)
    }

    func read(_ descriptor: Int32, into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(Errno) -> Int {
        try file(descriptor).bytes.withUnsafeBytes { bytes in
            let part = UnsafeRawBufferPointer(rebasing: bytes.dropFirst(offset).prefix(buffer.count))
            buffer.copyMemory(from: part)
            return part.count
        }
    }

    /// Writes as much as there is room for.
    func write(_ descriptor: Int32, _ bytes: UnsafeRawBufferPointer, at offset: Int) throws(Errno) -> Int {
        let inode = try file(descriptor)
        let count = min(bytes.count, longest(inode) - offset)
        guard count > 0 else { throw Errno(code: ENOSPC) }
        inode.write(UnsafeRawBufferPointer(rebasing: bytes[..<count]), at: offset)
        return count
    }

    func allocate(_ descriptor: Int32, upTo end: Int) throws(Errno) {
        let inode = try file(descriptor)
        guard end <= longest(inode) else { throw Errno(code: ENOSPC) }
        inode.resize(to: max(end, inode.bytes.count))
    }

    private func longest(_ inode: Inode) -> Int {
        Inode.room(for: inode.bytes.count) + freeBytes / Inode.blockBytes * Inode.blockBytes
    }

    @discardableResult
    func create(_ path: String, isFolder: Bool) throws(Errno) -> Inode {
        let (folder, name) = try place(of: path)
        guard folder.names[name] == nil else { throw Errno(code: EEXIST) }
        let made = Inode(isFolder: isFolder)
        folder.changeNames { $0[name] = made }
        return made
    }

    func remove(_ path: String, isFolder: Bool) throws(Errno) {
        let (folder, name) = try place(of: path)
        guard let found = folder.names[name] else { throw Errno(code: ENOENT) }
        guard found.isFolder == isFolder else { throw Errno(code: isFolder ? ENOTDIR : EISDIR) }
        guard found.names.isEmpty else { throw Errno(code: ENOTEMPTY) }
        folder.changeNames { $0[name] = nil }
    }

    /// A node renames only within a folder.
    func rename(_ path: String, to newPath: String) throws(Errno) {
        let old = try place(of: path)
        let new = try place(of: newPath)
        guard old.folder.names[old.name] != nil else { throw Errno(code: ENOENT) }
        guard old.folder === new.folder else { throw Errno(code: EXDEV) }
        old.folder.changeNames { $0[new.name] = $0.removeValue(forKey: old.name) }
    }
}

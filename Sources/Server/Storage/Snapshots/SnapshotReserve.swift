// SPDX-License-Identifier: Apache-2.0
import Glibc
import Synchronization
package import SynclinePrimitives

/// A file that keeps the room for the next snapshots, so that neither the log nor another program can take it.
///
/// Only a snapshot lets old parts of the log go, and it has to be written beside the last one. Any thread may use it.
package final class SnapshotReserve: Sendable {
    private struct Claim {
        /// The bytes that the shard's next snapshot will write, and those that then go with the last one.
        var next = 0
        var last = 0
        /// The bytes that have been written of the next one.
        var written = 0
    }

    private static let blockBytes = 4 << 10
    /// The most that is allocated while others wait for the file.
    private static let stepBytes = 16 << 20
    private static let name = "/reserve"

    let path: String
    /// The bytes that are kept beyond the claims, for the writes that are under way when the disk fills.
    private let spareBytes: Int
    /// The reserve must not keep the directory locked.
    private weak let directory: DataDirectory?
    private let calls: FileSystemCalls
    private let claims = Mutex(OrderedMap<ShardID, Claim>())
    private let resizing = Mutex(())
    private let size = Atomic(0)

    /// - Parameter spareBytes: With 0 there is no file.
    init(_ directory: DataDirectory, spareBytes: Int) {
        self.directory = directory
        calls = directory.files.calls
        self.spareBytes = spareBytes
        path = directory.snapshotPath + Self.name
    }

    var heldBytes: Int { size.load(ordering: .relaxed) }

    private var freeBytes: Int { min(directory?.freeBytes ?? .max, 1 << 60) }

    /// Snapshots are written one after the other, so the old states need room only for the largest of them.
    private var claimed: (whole: Int, unwritten: Int) {
        claims.withLock { claims in
            let growth = claims.reduce(0) { $0 + max(0, $1.value.next - $1.value.last) }
            let whole = growth + claims.reduce(0) { max($0, min($1.value.next, $1.value.last)) }
            return (whole, max(0, claims.reduce(whole) { $0 - $1.value.written }))
        }
    }

    package func expect(_ shard: ShardID, nextBytes: Int, lastBytes: Int) {
        claims.withLock { $0[shard] = Claim(next: nextBytes, last: lastBytes, written: $0[shard]?.written ?? 0) }
    }

    /// The bytes of the disk that the next snapshots do not need. Below zero, the node must not grow.
    package var surplusBytes: Int {
        func measure() -> Int {
            let unwritten = claimed.unwritten
            return freeBytes + min(0, heldBytes - unwritten - spareBytes / 2)
        }
        // Other threads move bytes between the three figures, and may have done so between the looks at them.
        let first = measure()
        return first < 0 ? max(first, measure()) : first
    }

    /// The bytes that a snapshot may write beyond its claim.
    var optionalBytes: Int { max(0, surplusBytes) + spareBytes / 4 }

    /// Whether `adjust` has something to do.
    package var isOffSize: Bool { wantedBytes != nil }

    /// The margins keep a small change of the claims from changing the file.
    private var wantedBytes: Int? {
        guard spareBytes > 0, case let (whole, unwritten) = claimed, case let held = heldBytes else { return nil }
        if held > whole + whole / 16 + spareBytes * 3 / 2 { return whole + spareBytes }
        guard held < unwritten + spareBytes * 3 / 4 else { return nil }
        let most = held + freeBytes
        return most < unwritten + spareBytes * 3 / 4 ? nil : min(most, unwritten + spareBytes)
    }

    /// Brings the file to the size that the claims ask for, if the disk has that much. Not for a loop.
    package func adjust() {
        guard spareBytes > 0 else { return }
        func step(_ file: borrowing File, held: Int) throws(FileFailure) -> Bool {
            guard let wanted = wantedBytes else { return false }
            guard wanted > held else { return shorten(file, to: wanted) }
            // The blocks stop being free one by one, and must not seem lost meanwhile.
            size.store(min(wanted, held + Self.stepBytes), ordering: .relaxed)
            do throws(FileFailure) {
                try file.allocate(heldBytes - held, from: held)
            } catch {
                // The last blocks of the disk are of more use to the small files.
                _ = shorten(file, to: held)
                throw error
            }
            return true
        }
        while resize(step) {}
    }

    /// Gives up what the disk lacks of so many free bytes, if that is enough.
    func makeRoom(for bytes: Int) {
        let lacking = bytes - freeBytes
        if lacking > 0, lacking <= heldBytes { release(lacking) }
    }

    /// Shortens the file of a node that is starting. It gives little at a time, because the log could take the rest.
    /// Returns false if nothing is left.
    static func giveUpRoom(in directory: String, _ files: FileSystem) -> Bool {
        guard let file = try? File(directory + name, O_WRONLY, calls: files.calls), let held = try? file.size()
        else { return false }
        return held > 0 && (try? file.truncate(to: max(0, held - (1 << 20)))) != nil
    }

    /// Gives about so many bytes back to the disk. Returns false if there were none.
    @discardableResult
    private func release(_ bytes: Int) -> Bool {
        guard heldBytes > 0 else { return false }
        return resize { file, held in
            held > 0 && shorten(file, to: max(0, held - bytes) / Self.blockBytes * Self.blockBytes)
        }
    }

    private func shorten(_ file: borrowing File, to bytes: Int) -> Bool {
        guard (try? file.truncate(to: bytes)) != nil else { return false }
        size.store(bytes, ordering: .relaxed)
        return true
    }

    /// A failure needs no report, because `surplusBytes` shows what it means for the node.
    private func resize(_ body: (borrowing File, _ held: Int) throws(FileFailure) -> Bool) -> Bool {
        resizing.withLock { _ in
            do throws(FileFailure) {
                let file = try File(path, O_WRONLY | O_CREAT, calls: calls)
                size.store(try file.size(), ordering: .relaxed)
                return try body(file, heldBytes)
            } catch {
                return false
            }
        }
    }

    // MARK: Snapshots

    /// Returns the calls with which to write the shard's next snapshot. On a tight disk the reserve shrinks by what
    /// they write, so its room is never free for long enough that the log could take it.
    func lending(to shard: ShardID) -> FileSystem {
        var calls = calls
        calls.pwrite = { [self, pwrite = calls.pwrite] file, bytes, offset in
            claims.withLock { $0[shard]?.written += bytes.count }
            if freeBytes < heldBytes + bytes.count { release(bytes.count) }
            while true {
                let result = pwrite(file, bytes, offset)
                guard result < 0, case let code = errno, code == ENOSPC || code == EDQUOT else { return result }
                guard !release(bytes.count) else { continue }
                errno = code
                return result
            }
        }
        return FileSystem(calls)
    }

    /// A new file or folder needs blocks before anything is written to it.
    func prepareForFiles() { makeRoom(for: 4 * Self.blockBytes) }

    /// Whether the shard has a snapshot, whose successor may be a received one.
    func hasClaim(_ shard: ShardID) -> Bool { claims.withLock { $0[shard]?.last ?? 0 > 0 } }

    /// The shard's next snapshot begins anew, so the room of what was written is claimed again.
    func forgetWritten(_ shard: ShardID) { claims.withLock { $0[shard]?.written = 0 } }

    /// The shard's older or unfinished snapshot has gone, so the reserve takes its room back.
    func settle(_ shard: ShardID, isDeleted: Bool = false) {
        if isDeleted { claims.withLock { $0[shard] = nil } } else { forgetWritten(shard) }
        if isOffSize { adjust() }
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclinePorts

/// What stands in Redis under the keys of `KeyLayout`.
enum StoredForm {
    /// Sixteen digits of the log index, eight of the minor version; the value's bytes follow.
    static let versionDigits = 24

    static func version(_ version: CacheVersion) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(versionDigits)
        Hexadecimal.append(version.index, digits: 16, to: &bytes)
        Hexadecimal.append(UInt64(version.minor), digits: 8, to: &bytes)
        return bytes
    }

    /// Nil: not written by a home.
    static func entry(_ stored: ByteBuffer, remaining: UInt64?) -> BackingStoreEntry? {
        var stored = stored
        guard let index = stored.readBytes(length: 16).flatMap({ Hexadecimal.parse($0) }),
            let minor = stored.readBytes(length: 8).flatMap({ Hexadecimal.parse($0) }),
            let value = stored.readBytes(length: stored.readableBytes)
        else { return nil }
        let version = CacheVersion(index: index, minor: UInt32(truncatingIfNeeded: minor))
        return BackingStoreEntry(value: value, version: version, remaining: remaining)
    }
}

/// The value of a shard's fence.
struct StoredFence: Equatable, Comparable {

    var epoch: UInt64
    /// Counts the connections that a home has written the shard through. What a broken connection still carries may
    /// reach the server after it was written anew, even after it was deleted: the older generation stops it.
    var generation: UInt32

    /// A fence is written like a version, so that the scripts compare both in the same way.
    var bytes: [UInt8] { StoredForm.version(CacheVersion(index: epoch, minor: generation)) }
}

extension StoredFence {
    /// Returns nil for bytes that no home has written.
    init?(_ stored: ByteBuffer) {
        guard let entry = StoredForm.entry(stored, remaining: nil), entry.value.isEmpty else { return nil }
        self.init(epoch: entry.version.index, generation: entry.version.minor)
    }

    static func < (left: Self, right: Self) -> Bool {
        left.epoch == right.epoch ? left.generation < right.generation : left.epoch < right.epoch
    }
}

// SPDX-License-Identifier: Apache-2.0
package import CacheCore
package import Primitives

/// A port without commits refuses them.
extension CachePort {
    package func commit(
        _ commit: CacheCommit,
        through hold: CommitHold?,
        _ options: CacheWriteOptions,
        completion: @escaping (CacheCommitResult) -> Void
    ) {
        completion(.failed(.disabled))
    }

    package func snapshot(_ keys: [CacheKey], timeout: Interval?, completion: @escaping (CacheSnapshotResult) -> Void) {
        completion(.failed(.disabled))
    }

    package func hold(
        _ keys: [CacheKey],
        isClusterWide: Bool,
        timeout: Interval?,
        completion: @escaping (CacheSnapshotResult) -> Void
    ) {
        completion(.failed(.disabled))
    }

    package func release(_ hold: CommitHold) {}
}

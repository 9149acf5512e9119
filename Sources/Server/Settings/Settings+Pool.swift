// SPDX-License-Identifier: Apache-2.0
import SynclinePorts
package import SynclineStorage

extension Settings {
    /// With `data-pool`, this takes a directory in it and names the node after it. The directory is this process's for
    /// as long as the claim is kept.
    package mutating func claimFromPool() throws -> PoolClaim? {
        guard let dataPool else { return nil }
        guard !DataDirectory.isBound(dataPool) else {
            throw NodeStartError(
                description: "data-pool: \(dataPool) is itself the data directory of a node, whose data a pool would "
                    + "ignore. Name it with data-dir, or choose another folder for the pool."
            )
        }
        let claim = try PoolClaim(pool: dataPool)
        values.take(claim.name, fromPool: dataPool)
        return claim
    }
}

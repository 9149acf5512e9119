// SPDX-License-Identifier: Apache-2.0
package import SynclineEncryption
package import SynclinePorts

/// A loop's way to the node's cache.
package struct CachePorts {
    let port: any CachePort
    /// The same port, if it encrypts.
    let encryption: EncryptingCachePort?
    /// The way to the other loops, if the node has any.
    var router: TransactionRouter?

    package init(plain port: any CachePort) { (self.port, encryption) = (port, nil) }

    package init(encrypting port: EncryptingCachePort) { (self.port, encryption) = (port, port) }
}

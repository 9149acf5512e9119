// SPDX-License-Identifier: Apache-2.0
import Logging
import Synchronization
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePorts
package import SynclinePrimitives
package import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// The node's `EncryptionRegister`, for all loops. A node that lacks a prefix would spoil or expose its values.
package final class EncryptionWatch: Sendable {
    fileprivate let register: Mutex<EncryptionRegister>
    fileprivate let directory: DataDirectory
    /// Whether the node lacks a prefix. The flag spares a node that is set up rightly the lock.
    fileprivate let isLacking = Atomic(false)

    init(_ directory: DataDirectory) throws(StorageError) {
        self.directory = directory
        register = try Mutex(EncryptionRegister(node: directory.node, known: directory.encryptedPrefixes()))
    }

    package var own: [EncryptionClaim] { register.withLock { $0.own } }
    var known: [String] { register.withLock { $0.known } }

    package var lacksPrefix: Bool { isLacking.load(ordering: .relaxed) }

    func refusal(of keys: @autoclosure () -> [CacheKey]) -> CacheFailure? {
        guard lacksPrefix else { return nil }
        let keys = keys()
        guard let prefix = register.withLock({ known in keys.compactMap { known.obstacle(to: $0.name) }.first })
        else { return nil }
        return .keyMissing(
            reason: "the cluster seals the values under '\(prefix)*', which this node's cache-sealed lacks"
        )
    }
}

extension NodeContext {
    package func noteSeals(_ claims: [EncryptionClaim]?, of sender: NodeID) {
        seals.register.withLock { register in
            let (known, wasLacking) = (register.known, seals.lacksPrefix ? register.lacking : [])
            register.heard(claims, from: sender)
            seals.isLacking.store(!register.lacking.isEmpty, ordering: .relaxed)
            metrics.cache.sealing.lacking.set(register.lacking.count)
            for prefix in register.lacking where !wasLacking.contains(prefix) {
                log.error(
                    "this node refuses the keys under a prefix that the cluster seals; add it to cache-sealed",
                    metadata: ["prefix": "\(prefix)*"]
                )
            }
            if register.known != known { store(register.known) }
        }
    }

    private func store(_ prefixes: [String]) {
        background { [self] in
            do {
                try seals.directory.store(encryptedPrefixes: prefixes)
            } catch {
                log.warning("the sealed prefixes could not be stored", metadata: ["error": "\(error)"])
            }
        }
    }
}

extension ShardLoop {
    /// The message is ahead of the lease without which the peer serves no key.
    func tellSeals(to peer: NodeID) {
        var claims = context.seals.own
        // If all nodes have lost the setting, a new one has no other way to learn of the prefixes.
        if map.node(peer)?.state ?? .joining == .joining {
            claims += context.seals.register.withLock { $0.lacking }.map { EncryptionClaim(prefix: $0, isSealed: true) }
        }
        guard !claims.isEmpty else { return }
        enqueue(.sealing(claims), to: peer)
        scheduleTurn()
    }
}

// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclinePlacementCore
import SynclinePorts
package import SynclinePrimitives

/// Where the members' clients go, as each told when it was met.
package final class MemberAddresses: Sendable {
    package struct Known: Sendable {
        var client: String?
        var http: String?
        package var isConnected: Bool
        var served: ServiceSet
    }

    private let table = Mutex<[NodeID: Known]>([:])

    package func find(_ node: NodeID) -> Known? { table.withLock { $0[node] } }

    package func note(_ node: NodeID, client: String, http: String, served: UInt8) {
        table.withLock {
            $0[node] = Known(
                client: client.isEmpty ? nil : client,
                http: http.isEmpty ? nil : http,
                isConnected: true,
                served: ServiceSet(rawValue: served)
            )
        }
    }

    func lost(_ node: NodeID) { table.withLock { $0[node]?.isConnected = false } }
}

// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

extension LockState {
    package var memoryBytes: Int {
        let tables = [
            objects.memoryBytes, details.memoryBytes, holds.memoryBytes, sessions.memoryBytes, waits.memoryBytes,
            places.memoryBytes, namespaces.memoryBytes, owners.memoryBytes,
        ]
        return [objectIndex, sessionIndex, waitIndex, namespaceIndex, ownerIndex].reduce(tables.reduce(0, +)) {
            $0 + $1.memoryBytes
        }
    }

    /// Is due from rule set 7 on.
    package mutating func reuseLowestSlotsFirst() {
        objects.reuseLowestFirst()
        details.reuseLowestFirst()
        holds.reuseLowestFirst()
        sessions.reuseLowestFirst()
        waits.reuseLowestFirst()
        places.reuseLowestFirst()
        namespaces.reuseLowestFirst()
        owners.reuseLowestFirst()
    }
}

// SPDX-License-Identifier: Apache-2.0

/// Makes the ids of new clusters, and takes from an id the mark that sets its cluster's SQS message ids apart.
package enum ClusterID {
    /// Ids from before 0.14.0 are random throughout, so this ending tells the newer clusters from them.
    private static let ending: [UInt8] = Array("sync".utf8)

    package static func make(randomByte: () -> UInt8) -> [UInt8] {
        let bytes = (0..<BootstrapPlan.clusterIDBytes).map { _ in randomByte() }
        return Array(bytes.dropLast(ending.count)) + ending
    }

    /// Returns 24 bits. An older cluster gets zero, because its messages must keep the ids that their senders were
    /// told.
    package static func mark(of id: [UInt8]) -> UInt32 {
        guard id.suffix(ending.count).elementsEqual(ending) else { return 0 }
        return id.prefix(3).reduce(0) { $0 << 8 | UInt32($1) }
    }
}

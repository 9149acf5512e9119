// SPDX-License-Identifier: Apache-2.0

/// The words in which the status, the dashboard and the doctor warn about zones.
package enum ZoneWarnings {
    package static func risk(of zone: String, shards: [Int]) -> String {
        let numbers = shards.map(String.init).joined(separator: ", ")
        return "\(shards.count == 1 ? "Shard" : "Shards") \(numbers) would not survive the loss of the zone \(zone)."
    }

    package static func missing(on nodes: [String]) -> String {
        "No zone is set on \(nodes.joined(separator: ", ")), so a shard's majority may share a zone unnoticed."
    }
}

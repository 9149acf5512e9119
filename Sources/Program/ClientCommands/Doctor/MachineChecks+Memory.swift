// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport
import SynclinePrimitives

extension MachineChecks {
    /// The shares of their limits at which memory and store get a warning. docs/OPERATING.md lists them too.
    private static let memoryShare = 0.75
    private static let storeShare = 0.9

    var memory: [Finding] {
        judge(.memory, "figures of memory") { node -> (share: Double, isFull: Bool, text: String)? in
            guard let used = node.metrics["memory_used_bytes"], let limit = node.metrics["memory_limit_bytes"] else {
                return nil
            }
            let parts = MemoryPart.allCases.compactMap { part in
                node.metrics["memory_part_bytes{part=\"\(part.rawValue)\"}"].map {
                    "\(bytesText($0)) for \(part.phrase)"
                }
            }
            return (
                used / limit, node.metrics["memory_full"] == 1,
                "uses \(bytesText(used)) of \(bytesText(limit))\(parts.isEmpty ? "" : ": " + parts.listed)."
            )
        } problem: { name, memory in
            // A node with one large shard refuses below that share.
            guard memory.isFull || memory.share >= Self.memoryShare else { return nil }
            return (
                .warning, "\(name) \(memory.text)",
                "Give all nodes more memory, or shrink the largest part. Near its limit a node refuses new data."
            )
        } summary: {
            "The fullest node \($0.max { $0.share < $1.share }?.text ?? "")"
        }
    }

    var limits: [Finding] {
        judge(.limits, "count of errors") { node in
            node.metrics["gateway_errors_total{code=\"LIMIT\"}"].map { Int($0) }
        } problem: { name, count in
            guard count > 0 else { return nil }
            return (
                .warning,
                "Since its start, \(name) has refused \(counted(count, "request")) beyond a limit.",
                "Its log names the limits. A library that repeats such a request never gets its work done."
            )
        } summary: { _ in
            "No request was beyond a limit."
        }
    }

    var store: [Finding] {
        let findings = judge(.store, "figures of the store") {
            node -> (fullest: Double, bytes: Double, limit: Double)? in
            node.metrics["cache_store_full_ratio"].map {
                ($0, node.metrics["cache_store_bytes"] ?? 0, node.metrics["cache_store_limit_bytes"] ?? 0)
            }
        } problem: { name, store in
            guard store.fullest >= Self.storeShare else { return nil }
            return (
                .warning,
                "Keys that cannot be evicted fill \(Int(min(1, store.fullest) * 100)) % of the store at \(name).",
                "Raise cache-store-bytes, delete keys, or let cache-store-policy evict more of them."
            )
        } summary: {
            let largest = $0.max { $0.bytes < $1.bytes }
            return
                "The fullest node stores \(bytesText(largest?.bytes ?? 0)) of \(bytesText(largest?.limit ?? 0))."
        }
        let witnesses = survey.samples.filter { $0.metrics["cache_policy_conflicts"] ?? 0 > 0 }.map(\.name)
        guard let first = witnesses.first else { return findings }
        let message =
            "The nodes differ in cache-store-bytes or cache-store-policy. The log of \(first) names another node."
        let remedy = "Set both to the same values everywhere. The default size follows each node's memory limit."
        return findings + [Finding.Check.store.found(.warning, witnesses, message, remedy: remedy)]
    }
}

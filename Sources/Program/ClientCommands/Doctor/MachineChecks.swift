// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport

/// The checks of the clock, the disk, the certificate and the program of each node that answers.
struct MachineChecks {
    /// Times are in seconds. docs/OPERATING.md lists these limits too.
    private enum Limit {
        static let clockWarning = 0.5
        static let clockFailure = 30.0
        static let slowestSyncs = 0.03
        static let medianSync = 0.1
        /// Fewer syncs than this say too little, so all since the start are judged, unless these few fail.
        static let recentSyncs = 5.0
        static let freeShare = 0.2
        static let freeBytes = Double(256 << 20)
        static let certificateDays = 14.0
    }

    let survey: ClusterSurvey
    let earlier: ClusterSurvey

    var all: [Finding] {
        [clocks, sync, space, memory, store, limits, threads, damage, certificates, sealing, versions].flatMap { $0 }
    }

    /// Judges a figure of every node. A node that does not report it is named, so that it does not pass unseen.
    func judge<Figure>(
        _ check: Finding.Check,
        _ what: String,
        read: (NodeSample) -> Figure?,
        problem: (String, Figure) -> (status: Finding.Status, message: String, remedy: String)?,
        summary: ([Figure]) -> String
    ) -> [Finding] {
        let figures = survey.samples.compactMap { node in read(node).map { (node.name, $0) } }
        var findings = figures.compactMap { name, figure in
            problem(name, figure).map { check.found($0.status, [name], $0.message, remedy: $0.remedy) }
        }
        if !figures.isEmpty { findings = findings.or(check.ok(summary(figures.map { $0.1 }))) }
        let others = survey.samples.map(\.name).filter { name in !figures.contains { $0.0 == name } }
        let message = "\(others.listed) \(others.count == 1 ? "reports" : "report") no \(what)."
        return findings + (others.isEmpty ? [] : [check.found(.skipped, others, message)])
    }

    private var clocks: [Finding] {
        func best(_ node: NodeSample) -> (offset: Double, error: Double)? {
            [node.clock, earlier[node.name]?.clock].compactMap { $0 }.min { $0.error < $1.error }
        }
        // The median is the reference, so that a wrong clock on this machine does not accuse every node.
        var clocks = survey.samples.compactMap(best)
        if clocks.count % 2 == 0 { clocks.append((0, 0)) }
        let median = clocks.sorted { $0.offset < $1.offset }[clocks.count / 2]
        func problem(_ name: String, _ clock: (offset: Double, error: Double))
            -> (status: Finding.Status, message: String, remedy: String)?
        {
            let offset = clock.offset - median.offset
            let certain = abs(offset) - clock.error - median.error
            guard certain > Limit.clockWarning else { return nil }
            let direction = offset > 0 ? "ahead of" : "behind"
            return (
                certain > Limit.clockFailure ? .failure : .warning,
                "The clock of \(name) is \(secondsText(abs(offset))) \(direction) the cluster's.",
                "Synchronise the clocks with NTP. Expiry dates of keys, tokens and certificates depend on them."
            )
        }
        let own = problem("this machine", (0, 0)).map {
            [Finding.Check.clocks.found(.warning, [], $0.message, remedy: $0.remedy)]
        }
        let findings = judge(.clocks, "time", read: best, problem: problem) { clocks in
            let (highs, lows) = (clocks.map { $0.offset + $0.error }, clocks.map { $0.offset - $0.error })
            return "The nodes' clocks differ by at most \(secondsText((highs.max() ?? 0) - (lows.min() ?? 0)))."
        }
        return findings + (own ?? [])
    }

    private var sync: [Finding] {
        judge(.sync, "syncs") { node -> (median: Double, slowest: Double, span: String)? in
            var (metrics, span, name) = (node.metrics, "Since its start", "wal_fsync_seconds")
            if let recent = node.growth(since: earlier)?.metrics,
                recent[name + "_count"] ?? 0 >= Limit.recentSyncs
                    || recent.quantile(0.5, of: name) ?? 0 > Limit.medianSync
            {
                (metrics, span) = (recent, "During this check")
            }
            return metrics.quantile(0.5, of: name).map { ($0, metrics.quantile(0.99, of: name) ?? $0, span) }
        } problem: { name, times in
            guard times.slowest > Limit.slowestSyncs else { return nil }
            let (median, slowest) = (secondsText(times.median), secondsText(times.slowest))
            return (
                times.median > Limit.medianSync ? .failure : .warning,
                "\(times.span), a sync of \(name) took \(median) (p99 \(slowest)).",
                "Writes wait for this. Give the data directory a local SSD that nothing else keeps busy."
            )
        } summary: {
            "The slowest disk syncs within \(secondsText($0.map { $0.slowest }.max())) (p99)."
        }
    }

    private var space: [Finding] {
        judge(.space, "figures of the disk") { node -> (free: Double, size: Double)? in
            node.metrics["disk_free_bytes"].map { ($0, node.metrics["disk_size_bytes"] ?? $0) }
        } problem: { name, disk in
            guard disk.free < max(Limit.freeBytes, disk.size * Limit.freeShare) else { return nil }
            return (
                disk.free < Limit.freeBytes ? .failure : .warning,
                "The disk of \(name) has only \(bytesText(disk.free)) of \(bytesText(disk.size)) free.",
                "Enlarge the disk, or drain or purge queues. Never delete files inside the data directory."
            )
        } summary: {
            "Every disk has at least \(bytesText($0.map { $0.free }.min() ?? 0)) free."
        }
    }

    private var damage: [Finding] {
        judge(.damage, "figures of damage") { node -> (found: Int, open: Int)? in
            node.metrics["damage_found_total"].map {
                (Int($0), Int((node.metrics["damaged_shards"] ?? 0) + (node.metrics["raft_halted_shards"] ?? 0)))
            }
        } problem: { name, damage in
            guard damage.found > 0 else { return nil }
            let found = "Since its start, \(name) has found damage in \(counted(damage.found, "place"))"
            guard damage.open > 0 else { return (.warning, "\(found), and all is repaired.", "Check its disk.") }
            return (
                .failure,
                "\(found), and the damage of \(counted(damage.open, "shard")) is not repaired yet.",
                "Keep the other replicas running, and check this disk. If no replica has the data, restore a backup."
            )
        } summary: { _ in
            "No node has found damage on its disk."
        }
    }

    private var certificates: [Finding] {
        let remedy = "Issue a certificate with 'syncline certs node' and replace the files. The node needs no restart."
        let refused = survey.failures.filter(\.error.isTLSFailure).map { address, error in
            let names = survey.members.filter { $0.httpAddress == "\(address)" }.map(\.name)
            let message = "TLS fails with \(names.first ?? "\(address)"): \(error.cause ?? error.message)."
            return Finding.Check.certificates.found(.failure, names, message, remedy: remedy)
        }
        let findings = judge(.certificates, "certificate") { node -> Double? in
            node.metrics["certificate_expiry_seconds"].map { $0 / 86_400 }
        } problem: { name, days in
            guard days < Limit.certificateDays else { return nil }
            let left = days < 2 ? "\((days * 24).brief) hours" : "\(Int(days.rounded())) days"
            let message = "The certificate chain of \(name) \(days > 0 ? "expires in " + left : "has expired")."
            return (days > 0 ? .warning : .failure, message, remedy)
        } summary: {
            "The certificates are valid for at least \(Int($0.min() ?? 0)) more days."
        }
        return refused + findings.filter { refused.isEmpty || $0.status != .ok }
    }

    private var sealing: [Finding] {
        judge(.sealing, "sealed prefixes") { node -> Double? in
            node.metrics["cache_seal_lacking_prefixes"]
        } problem: { name, count in
            guard count > 0 else { return nil }
            return (
                .failure,
                "The cluster seals values under a prefix that \(name) lacks, so that node refuses those keys.",
                "Give every node the same cache-sealed and cache-keys. The node's log names the prefix."
            )
        } summary: { _ in
            "No node lacks a sealed prefix."
        }
    }

    private var versions: [Finding] {
        let (check, groups) = (Finding.Check.versions, Dictionary(grouping: survey.samples, by: \.status.version))
        guard groups.count > 1 else { return groups.keys.map { check.ok("The nodes run version \($0).") } }
        func numbers(_ version: String) -> [Int] { version.split(separator: ".").compactMap { Int($0) } }
        let list = groups.sorted { numbers($0.key).lexicographicallyPrecedes(numbers($1.key)) }.map {
            "\($0) on \($1.map(\.name).listed)"
        }.joined(separator: "; ")
        let remedy = "Finish the upgrade by restarting the older nodes with the newer program, one at a time."
        return [check.found(.warning, survey.samples.map(\.name), "The versions differ: \(list).", remedy: remedy)]
    }
}

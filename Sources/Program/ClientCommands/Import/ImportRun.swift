// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCommandSupport

/// Copies all keys, and then compares both sides.
struct ImportRun {
    let source: ImportSource
    let target: ImportTarget
    let removesExtra: Bool

    func run() async throws -> ImportReport {
        var report = ImportReport()
        // They go first, because the new keys may need their room.
        if removesExtra { report.removed = try await ExtraKeys(source: source, target: target).remove() }
        var refused: Set<UInt64> = []
        try await KeyPass(source: source, target: target, work: { try await $0.copy() }).run { key, verdict in
            report.count(key, as: verdict)
            if case .failure = verdict { refused.insert(key.hash) }
        }
        let present = try await source.confirmed()
        try await compare(with: present, skipping: refused, into: &report)
        report.judgeDatabases(of: present)
        report.problems += try await present.hiddenKeys()
        let extra = try await ExtraKeys(source: present, target: target).find()
        report.extra = extra.count
        // After the removal, only a writer can have made more.
        if removesExtra { report.problems += extra.findings } else { report.warnings += extra.findings }
        report.warnings += try await copyChoiceOfEvents(from: present)
        report.warnings += try await FeatureSurvey.leftBehind(in: present) + FeatureSurvey.leftInCluster(present)
        try await source.confirmed()
        return report
    }

    /// Returns a warning if the cluster does not take the choice as it is.
    private func copyChoiceOfEvents(from source: ImportSource) async throws -> [String] {
        let name = "notify-keyspace-events"
        guard target.info.isSyncline, target.hasKeyspaceEvents,
            let chosen = try await source.servers[0].links().withLink({ try await $0.setting(name) }), !chosen.isEmpty
        else { return [] }
        let known = chosen.filter("AKEg$lshzxetdn".contains)
        let result = try await target.links(database: 0).withLink { link in
            _ = try await unlessRefused { try await link.ask("CONFIG SET \(name)", key: Array(known.utf8)) }
            return try await link.setting(name) ?? ""
        }
        guard Set(result) != Set(chosen) else { return [] }
        return ["the Redis' \(name) is \(chosen), but Syncline's is \(result); choose the events by CONFIG SET"]
    }

    /// - Parameter refused: The hashes of the keys that have been reported already.
    private func compare(with source: ImportSource, skipping refused: Set<UInt64>, into report: inout ImportReport)
        async throws
    {
        let pass = KeyPass(source: source, target: target, label: "comparing ") { pair in
            if !refused.contains(pair.key.hash) { try await pair.compare() }
        }
        var unreadable = 0
        let listed = try await pass.run { key, verdict in
            guard case .failure(let difference) = verdict else { return }
            if difference.code == "NOPERM" { unreadable += 1 } else { report.count(key, difference: difference) }
        }
        if unreadable > 0 {
            report.warnings.append(
                "\(counted(unreadable, "key", were: "written")) but not compared, because the token may not read"
            )
        }
        if report.different > 0 {
            report.problems.append(
                "the sides differ in \(counted(report.different, "key")); stop all writers, "
                    + "see with --check whether the store has room, and run this command again"
            )
        }
        for (number, count) in listed.sorted(by: <) {
            guard let figures = source.databases[number], count < figures.lastingKeys else { continue }
            report.problems.append("database \(number) has \(counted(figures.keys, "key")), but SCAN shows \(count)")
        }
    }
}

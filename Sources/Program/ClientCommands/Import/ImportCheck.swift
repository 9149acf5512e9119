// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore

/// Finds what speaks against a move, and writes nothing.
struct ImportCheck {
    let source: ImportSource
    let target: ImportTarget
    let removesExtra: Bool

    func run() async throws -> ImportReport {
        var report = ImportReport()
        var room = target.hasBackingStore ? nil : RoomEstimate(target: target.info)
        var counter: CacheKey?
        try await KeyPass(source: source, target: target, work: { try await $0.check() }).run { key, verdict in
            report.count(key, as: verdict)
            guard case .success(let summary?) = verdict else { return }
            room?.add(bytes: summary.storeBytes, overlap: summary.overlap)
            if summary.isHyperLogLog { counter = key }
        }
        report.judgeDatabases(of: source)
        report.problems += try await source.hiddenKeys()
        if let counter, !source.isExported, !target.has(command: "pfcount") {
            report.problems.append("the Redis has HyperLogLogs, such as \(counter.quoted), which Syncline cannot count")
        }
        let survey = try await FeatureSurvey(of: source, for: target)
        report.problems += try await survey.problems.sorted() + FeatureSurvey.leftBehind(in: source)
        report.warnings += survey.warnings.sorted()
        report.unchecked += survey.unchecked.sorted()
        report.warnings += FeatureSurvey.leftInCluster(source)
        try await judgeTarget(room: room, into: &report)
        try await source.confirmed()
        return report
    }

    private func judgeTarget(room: RoomEstimate?, into report: inout ImportReport) async throws {
        let extraKeys = ExtraKeys(source: source, target: target)
        let extra = try await extraKeys.find()
        report.extra = extra.count
        if removesExtra { report.warnings += extra.findings } else { report.problems += extra.findings }
        report.unchecked.append("the memory and disk of each node, and whether the token may read and write all keys")
        guard var room else {
            let hidden = target.info.isSyncline ? "the token lacks the grant read node:*" : "the Redis has no maxmemory"
            let cause = target.hasBackingStore ? "a Redis backs the store" : hidden
            return report.unchecked.append("the room for the keys, because \(cause)")
        }
        try await extraKeys.weigh(into: &room, afterRemoval: removesExtra)
        if let shortage = room.shortage { report.problems.append(shortage) }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport

/// A finding is one result of one of the doctor's checks.
struct Finding: Encodable, Sendable {
    enum Check: String, Encodable, CaseIterable {
        case nodes, ports, links, quorum, requests, members, zones, keys, services, clocks, sync, space, memory
        case store, limits, threads, damage, certificates, sealing, backups, versions
    }

    enum Status: String, Encodable {
        case ok, skipped, warning, failure
    }

    let check: Check
    let status: Status
    let nodes: [String]
    let message: String
    var remedy: String?

    /// The finding without the advice to change the cluster, which only a majority can do.
    fileprivate var withoutChanges: Finding {
        var finding = self
        let sentences = remedy?.split(separator: ". ").filter { !$0.contains("'syncline cluster ") } ?? []
        let text = sentences.joined(separator: ". ")
        finding.remedy = text.isEmpty ? nil : text.hasSuffix(".") ? text : text + "."
        return finding
    }
}

extension Finding.Check {
    func ok(_ message: String) -> Finding { found(.ok, [], message) }

    func found(_ status: Finding.Status, _ nodes: [String], _ message: String, remedy: String? = nil) -> Finding {
        Finding(check: self, status: status, nodes: nodes, message: message, remedy: remedy)
    }
}

extension [Finding] {
    /// A check that has found nothing says what it saw instead.
    func or(_ summary: Finding) -> Self { isEmpty ? [summary] : self }
}

extension [String] {
    /// The items in the form "a, b and c".
    var listed: String { count < 2 ? joined() : dropLast().joined(separator: ", ") + " and " + self[count - 1] }
}

/// What the doctor prints, as JSON or as text.
struct DoctorReport: Encodable {
    let status: Finding.Status
    let findings: [Finding]
    let shards: [ShardQuorum]

    init(_ findings: [Finding], shards: [ShardQuorum]) {
        let findings = shards.contains { $0.margin < 0 } ? findings.map(\.withoutChanges) : findings
        self.findings = Finding.Check.allCases.flatMap { check in findings.filter { $0.check == check } }
        self.shards = shards
        status = [Finding.Status.failure, .warning].first(where: findings.map(\.status).contains) ?? .ok
    }

    func text(style: Style = Style()) -> String {
        func padded(_ word: String, to width: Int) -> String {
            word + String(repeating: " ", count: width - word.count)
        }
        var lines: [String] = []
        for finding in findings {
            let word = padded(finding.status.rawValue, to: 9)
            let painted =
                switch finding.status {
                case .ok: style.green(word)
                case .skipped: style.dim(word)
                case .warning: style.yellow(word)
                case .failure: style.red(word)
                }
            lines.append(painted + padded(finding.check.rawValue, to: 14) + finding.message.visible)
            if let remedy = finding.remedy { lines.append(padded("", to: 23) + "→ " + remedy.visible) }
        }
        let counts = [Finding.Status.failure, .warning].map { status in
            counted(findings.count { $0.status == status }, status.rawValue)
        }
        lines.append("The checks found \(status == .ok ? "no problem" : counts.listed).")
        return lines.joined(separator: "\n")
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport

/// The layout turns a frame into lines. Users' names stand last, where their width cannot disturb a column.
struct TopLayout {
    private static let maxHolderCharacters = 24

    var frame: TopFrame
    var sortsByBacklog = false
    var showsKeys = false

    /// Tables give up rows, the longest first, until all of them fit into `height`.
    func lines(height: Int = .max, hint: String = "") -> [Screen.Line] {
        func total(_ rate: (TopFrame.NodeRow) -> Double?) -> String {
            let rates = frame.nodes.compactMap(rate)
            return number(rates.isEmpty ? nil : rates.reduce(0, +))
        }
        let ready = frame.nodes.count { $0.state == "ready" }
        let rates =
            "Per second: \(total(\.requestRate)) requests, \(total(\.grantRate)) lock grants, "
            + "\(total(\.publishRate)) publishes, \(total(\.ackRate)) acks"
        var lines = [
            Screen.Line("\(dateText(frame.timeMs))  ready: \(ready)/\(frame.nodes.count)\(hint)", isBold: true)
        ]
        lines += ([rates] + frame.notes).map { Screen.Line($0) }
        // A screen has no room for all tables.
        let keys = frame.keys?.tables(style: Style(isOn: false), withSizes: showsKeys || height == .max) ?? []
        let tables = (showsKeys ? [nodes] : [nodes, cache, queues, locks]).filter { $0.count > 1 } + keys
        var shown = min(height, tables.map(\.count).max() ?? 0)
        while shown > 2, tables.reduce(lines.count, { $0 + min($1.count, shown) + 1 }) > height { shown -= 1 }
        for table in tables {
            let more = table.count > shown ? " (\(table.count - shown) more)" : ""
            lines += [Screen.Line(""), Screen.Line(table[0] + more, isBold: true)]
            lines += table.prefix(shown).dropFirst().map { Screen.Line($0) }
        }
        return lines
    }

    private var nodes: [String] {
        table(
            ["NODE", "STATE", "LEADS", "REQ/S", "ERR/S", "P50", "P99", "SYNC", "CPU", "MEMORY", "CONNS"],
            frame.nodes
        ) {
            [
                $0.name, $0.state, number($0.leads.map { Double($0) }), number($0.requestRate), number($0.errorRate),
                secondsText($0.p50Seconds), secondsText($0.p99Seconds), secondsText($0.syncSeconds),
                percent($0.cpuShare), bytes($0.memoryBytes), number($0.connections),
            ]
        }
    }

    private var cache: [String] {
        table(["CACHE", "READS/S", "HITS", "WRITES/S", "EVICTED/S", "LINES", "USED", "LIMIT"], frame.nodes) {
            [
                $0.name, number($0.cacheReadRate), percent($0.cacheHitShare), number($0.cacheWriteRate),
                number($0.cacheEvictionRate), number($0.cacheLines), bytes($0.cacheBytes), bytes($0.cacheLimitBytes),
            ]
        }
    }

    private var queues: [String] {
        let rows = sortsByBacklog ? frame.queues?.sorted { $0.ready > $1.ready } : frame.queues
        let title = "QUEUE BY \(sortsByBacklog ? "BACKLOG" : "RATE")"
        return table(["IN/S", "ACKS/S", "READY", "IN FLIGHT", "DEAD", "OLDEST", title], rows ?? []) {
            [
                number($0.publishRate), number($0.ackRate), "\($0.ready)", "\($0.inFlight)", "\($0.dead)",
                age($0.oldestReadyMs), $0.name,
            ]
        } + (rows?.isEmpty == true ? ["There is no queue."] : [])
    }

    private var locks: [String] {
        table(["WAITERS", "WAITED", "HELD", "HOLDER", "CONTENDED LOCK"], frame.locks ?? []) { lock in
            let holder = lock.holders.first.map { $0.label.isEmpty ? $0.session : $0.label } ?? "-"
            let others = lock.holderCount > 1 ? " +\(lock.holderCount - 1)" : ""
            return [
                "\(lock.waiterCount)", age(lock.longestWait), age(lock.holders.first?.ageMs),
                "\(holder.visible.prefix(Self.maxHolderCharacters))\(others)", lock.name,
            ]
        } + (frame.locks?.isEmpty == true ? ["Nobody waits for a lock."] : [])
    }

    private func table<Row>(_ headers: [String], _ rows: [Row], _ cells: (Row) -> [String]) -> [String] {
        TextTable.render(headers, rows.map(cells), style: Style(isOn: false)).split(separator: "\n").map(String.init)
    }

    private func number(_ value: Double?) -> String {
        guard let value else { return "-" }
        return value >= 10 || value == value.rounded() ? "\(Int(value.rounded()))" : "\((value * 10).rounded() / 10)"
    }

    private func percent(_ share: Double?) -> String { share.map { "\(Int(($0 * 100).rounded()))%" } ?? "-" }

    private func bytes(_ count: Double?) -> String { count.map(bytesText) ?? "-" }

    private func age(_ milliseconds: UInt64?) -> String { milliseconds.map(ageText) ?? "-" }
}

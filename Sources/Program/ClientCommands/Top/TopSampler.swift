// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineCommandSupport
import SynclineFormats

/// The sampler reads the cluster once for each frame, and keeps what the next frame's rates need.
struct TopSampler: Sendable {
    /// A page has queues and `next`, or locks and `cursor`.
    private struct Page: Decodable, SnakeCaseReport {
        var queues: [TopFrame.QueueRow]?
        var next: String?
        var locks: [TopFrame.LockRow]?
        var cursor: UInt64?
    }

    private static let pageSize = 1_000
    private static let maxPages = 5

    private let given: [Endpoint]
    private let timeout: Duration
    private let namespace: String
    private let prefix: String
    var keyLimit = 10
    private(set) var survey: ClusterSurvey?
    /// With these the view outlives the node through which it found the others.
    private var learned: [String: Endpoint] = [:]
    private var lastQueues: [String: TopFrame.QueueRow] = [:]
    private var lastListed = ContinuousClock.now
    /// A list that the token may not read is not asked for again, because each refusal is audited.
    private var denials: [String: String] = [:]

    init(_ given: [Endpoint], timeout: Duration, namespace: String, prefix: String) {
        (self.given, self.timeout, self.namespace, self.prefix) = (given, timeout, namespace, prefix)
    }

    mutating func next() async -> TopFrame {
        let (earlier, current) = (survey, await ClusterSurvey(given + learned.values, timeout: timeout))
        survey = current
        for node in current.samples { learned[node.name] = node.address }
        let members = Set(current.members.map(\.name))
        if !members.isEmpty { learned = learned.filter { members.contains($0.key) } }
        var frame = TopFrame(timeMs: WallClock.milliseconds)
        frame.nodes = current.members.map { member in
            current[member.name].map { TopFrame.NodeRow($0, earlier: earlier) }
                ?? TopFrame.NodeRow(name: member.name, state: member.isConnected ? "no answer" : "down")
        }
        guard let address = current.samples.first(where: \.status.ready)?.address else {
            frame.notes = [
                current.outage.map { "No node answers: \($0.cause ?? $0.message)." }
                    ?? "No node is ready, so queues and locks cannot be listed. Run 'syncline doctor'."
            ]
            return frame
        }
        if let pages = await list("queues", "", at: address, &frame.notes) {
            frame.queues = rated(pages.flatMap { $0.queues ?? [] })
        }
        frame.locks = await list("locks", "&namespace=\(namespace.percentEncoded)", at: address, &frame.notes)?
            .flatMap { $0.locks ?? [] }.filter { $0.waiterCount > 0 }
            .sorted { ($0.waiterCount, $0.longestWait) > ($1.waiterCount, $1.longestWait) }
        frame.keys = await keys(at: address, &frame.notes)
        return frame
    }

    private func keys(at address: Endpoint, _ notes: inout [String]) async -> TopKeyTables? {
        do throws(HTTPError) {
            // The first look takes a second.
            let answer = try await HTTPRequest.send(
                TopKeyTables.path(limit: keyLimit),
                to: [address],
                timeout: timeout + .seconds(1)
            )
            return try ClusterRequests.checked(answer).decoded(TopKeyTables.self)
        } catch {
            notes.append("The keys cannot be listed: \(error.cause ?? error.message).")
            return nil
        }
    }

    private mutating func rated(_ queues: [TopFrame.QueueRow]) -> [TopFrame.QueueRow] {
        let (seconds, last) = (lastListed.secondsAgo, lastQueues)
        (lastListed, lastQueues) = (.now, Dictionary(queues.map { ($0.name, $0) }) { $1 })
        // The totals fall when a queue is deleted and made again.
        func rate(_ total: UInt64, _ old: UInt64) -> Double? { total < old ? nil : Double(total - old) / seconds }
        return queues.map { queue -> TopFrame.QueueRow in
            guard let old = last[queue.name] else { return queue }
            var row = queue
            row.publishRate = rate(queue.publishedTotal, old.publishedTotal)
            row.ackRate = rate(queue.ackedTotal, old.ackedTotal)
            return row
        }.sorted { ($0.traffic, $0.ready) > ($1.traffic, $1.ready) }
    }

    private mutating func list(_ what: String, _ query: String, at address: Endpoint, _ notes: inout [String]) async
        -> [Page]?
    {
        if let denial = denials[what] {
            notes.append(denial)
            return nil
        }
        let path =
            "/v1/\(what)?limit=\(Self.pageSize)\(query)" + (prefix.isEmpty ? "" : "&prefix=\(prefix.percentEncoded)")
        var (pages, position) = ([Page](), "")
        while pages.count < Self.maxPages {
            do throws(HTTPError) {
                let answer = try await HTTPRequest.send(path + position, to: [address], timeout: timeout)
                let page = try ClusterRequests.checked(answer).decoded(Page.self)
                pages.append(page)
                guard page.next != nil || page.cursor ?? 0 > 0 else { return pages }
                position = page.next.map { "&after=\($0.percentEncoded)" } ?? "&cursor=\(page.cursor ?? 0)"
            } catch {
                notes.append("The \(what) cannot be listed: \(error.cause ?? error.message).")
                if error.isDenial { denials[what] = notes.last }
                return nil
            }
        }
        notes.append("Only the first \(Self.maxPages) pages of \(what) were read. Choose fewer with --prefix.")
        return pages
    }
}

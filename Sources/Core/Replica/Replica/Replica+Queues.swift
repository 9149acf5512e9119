// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePrimitives
package import SynclineQueueCore
import SynclineRaftCore

/// What a leader does for queues beyond applying their commands: it adds bodies to answers, and sees that no queue
/// takes the whole shard.
extension Replica {
    /// As far as this replica has got. Changes nothing, but is called in place: a copy of the replica would cost more.
    package mutating func surelyTakes(_ publish: Publish) -> Bool {
        halted == nil && state.queues.surelyTakes(publish, by: state.rules)
    }

    // MARK: Answers

    mutating func reply(_ answer: ShardAnswer, _ id: RequestID, to node: NodeID, _ effects: inout ReplicaEffects) {
        switch answer {
        case .lock(let response): reply(.answer(.lock(response)), id, to: node, &effects)
        case .queue(let response):
            var found = withBodies(response)
            if let first = response.firstStamp { found.answer.calendar = state.calendar.part(from: first) }
            reply(found, id, to: node, &effects)
        case .access(let response): reply(.answer(.access(response)), id, to: node, &effects)
        case .cluster(let answer): reply(.answer(.cluster(answer)), id, to: node, &effects)
        case .cache(.slot(let answer)): reply(.answer(.cache(.slot(answer))), id, to: node, &effects)
        case .cache(let response):
            if let answer = response.commitAnswer { reply(.answer(.cache(.commit(answer))), id, to: node, &effects) }
        }
    }

    private mutating func reply(
        _ found: BodySearch,
        _ id: RequestID,
        to node: NodeID,
        _ effects: inout ReplicaEffects
    ) {
        if found.missing.isEmpty {
            reply(.answer(.queue(found.answer)), id, to: node, &effects)
        } else {
            effects.bodyReads.append(BodyRead(to: node, id: id, answer: found.answer, missing: found.missing))
        }
    }

    /// Where the last body was found. The next is mostly right behind it.
    private typealias LogPlace = (entry: LogIndex, messages: StoredMessages)

    private struct BodySearch {
        var answer: QueueAnswer
        var missing: [BodyRead.Missing] = []
        var place: LogPlace?
    }

    private mutating func withBodies(_ response: QueueResponse) -> BodySearch {
        var found = BodySearch(answer: QueueAnswer(response))
        switch response {
        case .received(let deliveries):
            for delivery in deliveries {
                // A receive that is answered again may name deliveries that have ended since: others may have the
                // messages, and may have settled them.
                if state.queues.isOutstanding(delivery.receipt) {
                    add(delivery.id, to: &found)
                } else {
                    found.answer.contents.append(nil)
                }
            }
        case .messages(let views):
            let page = Self.page(of: views)
            found.answer.response = .messages(page)
            for view in page { add(view.id, to: &found) }
        case .page(let views, let next):
            let page = Self.page(of: views)
            found.answer.response = .page(page, next: page.count < views.count ? nil : next)
            for view in page { add(view.id, to: &found) }
        case .message(.some(let view)): add(view.id, to: &found)
        default: break
        }
        return found
    }

    /// As many messages as one answer may carry, but at least one.
    private static func page(of views: [MessageView]) -> [MessageView] {
        var bytes: UInt64 = 0
        for (position, view) in views.enumerated() {
            bytes += view.bytes
            if bytes > UInt64(QueueAnswer.maxBytes), position > 0 { return Array(views[..<position]) }
        }
        return views
    }

    private mutating func add(_ id: MessageID, to found: inout BodySearch) {
        let content = inLog(id, after: &found.place)
        if content == nil, state.queues.isLive(id) {
            found.missing.append(BodyRead.Missing(place: found.answer.contents.count, message: id.rawValue))
        }
        found.answer.contents.append(content)
    }

    /// From the part of the log that is in memory, which holds at least everything after the newest snapshot.
    mutating func inLog(_ id: MessageID) -> StoredMessage? {
        var place: LogPlace?
        return inLog(id, after: &place)
    }

    private mutating func inLog(_ id: MessageID, after place: inout LogPlace?) -> StoredMessage? {
        do throws(DecodingError) {
            if place.map({ $0.entry != id.entry || $0.messages.next > id.ordinal }) ?? true {
                guard let entry = raft.entry(at: id.entry),
                    let command = try CommandEnvelope.queueCommand(in: entry.payload)
                else { return nil }
                place = (id.entry, try StoredMessages(command))
            }
            return try place?.messages.message(id.ordinal)
        } catch {
            invariantFailure("message \(id) is not in the entry that published it: \(error)")
        }
    }

    // MARK: Fairness between queues

    /// One queue's publishers may fill their share of what is proposed and not committed, not all of it.
    func isCrowded(_ queue: Name) -> Bool {
        (leadership.publishing[queue] ?? 0) > configuration.maxUncommittedBytesPerQueue
    }

    mutating func published(_ publish: Publish, _ entry: Entry) {
        Self.reduce(&leadership.publishing[publish.queue], by: entry.payload.count)
    }

    private static func reduce(_ bytes: inout Int?, by count: Int) {
        let left = (bytes ?? 0) - count
        bytes = left > 0 ? left : nil
    }
}

extension QueueResponse {
    /// The earliest stamp that an answer with messages speaks of.
    fileprivate var firstStamp: UInt64? {
        switch self {
        case .received(let deliveries): deliveries.lazy.map(\.published).min()
        case .messages(let views), .page(let views, _): views.lazy.map(\.published).min()
        case .message(let view): view?.published
        default: nil
        }
    }
}

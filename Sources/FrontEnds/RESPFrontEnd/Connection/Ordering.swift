// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import SynclineServices

/// The ordering says which requests of a connection may be in flight together. They must have one namespace and one
/// kind, because only those are certain to take effect in the order in which they were sent. Publishes may go to
/// different queues, between which no order is promised.
struct Ordering: Equatable {
    enum Kind {
        case change
        case read
        case renewal
        case publish
        case consume
        case queueRead
        case administration
        case cache
    }

    var kind: Kind
    var namespace: Name
    /// Whether it may wait for others, so that nothing after it may start before it is answered.
    var mayWait = false
    /// Whether it takes several steps, so that nothing after it may start before it is answered.
    var isExclusive = false
    /// A large answer may have this many bytes.
    var bytes = 0

    init(_ kind: Kind, of namespace: Name) { (self.kind, self.namespace) = (kind, namespace) }

    init(_ request: Request) {
        namespace = request.placementKey ?? ""
        switch request {
        case .lock(let command):
            kind = .change
            switch command {
            case .acquire(let acquire): mayWait = acquire.wait != .none
            case .convert(let convert): mayWait = convert.wait != .none
            default: break
            }
        case .queue(let command):
            kind = .change
            mayWait = command.mayWait
        case .lockQuery, .queueQuery: kind = .read
        case .renew, .renewConsumer: kind = .renewal
        case .cache, .accessTable, .commit: kind = .read
        case .access, .cluster:
            kind = .administration
            isExclusive = true
        }
    }

    /// Their keys decide which commands of the cache may be in flight together (`CacheFlights`).
    init(_ request: CacheRequest) {
        kind = .cache
        namespace = ""
        isExclusive = request.isAboutAll
        if case .collections(let asked) = request { mayWait = asked.timeout != nil }
        bytes = CacheFlights.promisedBytes(request)
    }

    /// Publishes and receives take turns: a queue's lanes may live in several shards, which keep no order between
    /// them.
    init(_ operation: QueueOperation) {
        namespace = operation.queue ?? ""
        switch operation {
        case .publish(let publish):
            kind = .publish
            isExclusive = publish.guardedBy != nil
        case .receive(let receive):
            kind = .consume
            mayWait = receive.waitMilliseconds > 0
            bytes = Int(clamping: receive.maxBytes)
        case .settle: kind = .consume
        case .restoreLetter: kind = .publish
        case .stats, .list, .describe, .listUsable, .moveTasks, .consumer, .renewConsumer: kind = .queueRead
        case .peek, .message, .find:
            kind = .queueRead
            isExclusive = true
        case .declare, .update, .delete, .cancel, .purge, .pause, .resume, .redrive, .cancelRedrive, .openConsumer,
            .closeConsumer, .resumeConsumer, .create, .amend, .redriveMessage:
            kind = .administration
            isExclusive = true
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineAccessCore
import SynclineHTTPServer
import SynclineLoopSupport
import SynclineServices

/// An admitted request on its way to its answer.
///
/// Actions on messages run as callbacks on the connection's loop, because the changes of thread that a task needs would
/// cost more than they do. All others run as tasks.
final class SQSCall: Sendable {
    let action: SQSAction
    let site: Site
    let services: SQSServices
    let cluster: AsyncCaller
    let signal: DisconnectSignal
    private let format: WireFormat
    private let loop: any EventLoop
    private let send: @Sendable (HTTPReply) -> Void
    private let began = NIODeadline.now()
    private let hasWaited = Atomic(false)

    /// `send` is called once, on the loop.
    init(
        _ action: SQSAction,
        _ format: WireFormat,
        by caller: AccessContext,
        at site: Site,
        _ services: SQSServices,
        on loop: any EventLoop,
        until signal: DisconnectSignal,
        send: @escaping @Sendable (HTTPReply) -> Void
    ) {
        (self.action, self.format, self.site, self.services) = (action, format, site, services)
        (self.loop, self.signal, self.send) = (loop, signal, send)
        cluster = AsyncCaller(caller, services.requests, as: action.rawValue)
    }

    var login: Login { cluster.accessContext.login }

    func run(_ given: Parameters) throws {
        switch action {
        case .sendMessage, .sendMessageBatch: try sendMessages(given, isBatch: action != .sendMessage)
        case .receiveMessage: try receive(given)
        case .deleteMessage, .deleteMessageBatch: try delete(given, isBatch: action != .deleteMessage)
        case .changeMessageVisibility, .changeMessageVisibilityBatch:
            try changeVisibility(given, isBatch: action != .changeMessageVisibility)
        case .getCallerIdentity:
            answer(Site.identity(of: login.kind == .principal ? login.name : Principal.defaultName))
        default: Task { do { answer(try await administer(given)) } catch { fail(error) } }
        }
    }

    private func administer(_ given: Parameters) async throws -> Fields? {
        switch action {
        case .createQueue: return try await createQueue(given)
        case .getQueueUrl: return try await getQueueURL(given)
        case .getQueueAttributes: return try await getAttributes(given)
        case .listQueues: return try await listQueues(given)
        case .listDeadLetterSourceQueues: return try await listSources(given)
        case .listQueueTags: return try await listTags(given)
        case .startMessageMoveTask: return try await aboutMoveTask(given, startMoveTask)
        case .cancelMessageMoveTask: return try await aboutMoveTask(given, cancelMoveTask)
        case .listMessageMoveTasks: return try await aboutMoveTask(given, listMoveTasks)
        case .setQueueAttributes: try await setAttributes(given)
        case .tagQueue: try await tag(given)
        case .untagQueue: try await untag(given)
        case .deleteQueue: try await change(.delete(given.queue()))
        case .purgeQueue: try await perform(.purge(given.queue()))
        default:
            throw SQSError(
                .unsupported,
                "Queues have no policies; give a token its grants with `syncline token create`."
            )
        }
        return nil
    }

    // MARK: Answers

    func attempt(_ step: () throws -> Void) { do { try step() } catch { fail(error) } }

    func answer(_ fields: Fields?) {
        let reply = counted(format.reply(to: action, fields))
        if loop.inEventLoop { send(reply) } else { loop.execute { self.send(reply) } }
    }

    private func fail(_ error: any Error) {
        let error = SQSError(error)
        services.observer.errorReplied(.http, code: error.cause.names.code)
        let reply = counted(format.reply(error))
        loop.execute { self.send(reply) }
    }

    private func counted(_ reply: HTTPReply) -> HTTPReply {
        let now = NIODeadline.now()
        services.observer.routeAnswered(.queues)
        if hasWaited.load(ordering: .relaxed) {
            services.observer.waitFinished(.queue, frontEnd: .http)
        } else {
            services.observer.commandFinished(.queue, frontEnd: .http, seconds: Double((now - began).nanoseconds) / 1e9)
        }
        if !action.isFree { cluster.accessContext.bucket?.charge(bytes: reply.body.readableBytes, at: now) }
        return reply
    }

    // MARK: The cluster

    /// Goes on with `next` on the loop. A wait ends when the client leaves or its login ends.
    func submit(_ operation: QueueOperation, then next: @escaping @Sendable (ServiceResult) throws -> Void) {
        let (request, start) = (ServiceRequest.queue(operation), NIODeadline.now())
        let completion: @Sendable (ServiceResult) -> Void = { [self] result in
            loop.execute { [self] in
                logIfSlow(request, since: start)
                attempt { try next(result) }
            }
        }
        guard request.mayWait else { return cluster.begin(request, from: loop, completion: completion) }
        hasWaited.store(true, ordering: .relaxed)
        cluster.begin(request, until: signal, completion: completion)
    }

    @discardableResult
    func perform(_ operation: QueueOperation) async throws -> QueueResult {
        let start = NIODeadline.now()
        defer { logIfSlow(.queue(operation), since: start) }
        return try await cluster.perform(.queue(operation)).succeeded()
    }

    private func logIfSlow(_ request: ServiceRequest, since start: NIODeadline) {
        let (slowLog, took) = (services.configuration.slowLog, NIODeadline.now() - start)
        if took >= slowLog.threshold {
            slowLog.record(request, as: action.rawValue, by: cluster.accessContext, took: took)
        }
    }
}

extension ServiceResult {
    func succeeded() throws -> QueueResult {
        if let problem { throw problem }
        guard case .queue(let result) = self else { throw Problem.unanswered }
        return result
    }
}

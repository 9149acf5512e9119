// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineAccessCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineServices

extension SQSCall {
    func may(_ operation: QueueOperation) -> Bool {
        ServiceRequest.queue(operation).permissions(of: login).allSatisfy(login.may)
    }

    /// Refuses now what would be refused later, so that the steps between reveal nothing.
    func require(_ operation: QueueOperation) throws {
        try require(ServiceRequest.queue(operation).permissions(of: login))
    }

    /// An anonymous client may do everything, and asking would count its request once more.
    private func require(_ permissions: @autoclosure () -> [Permission]) throws {
        guard login.kind != .unchecked, login.kind != .anonymous else { return }
        try cluster.accessContext.require(permissions(), for: action.rawValue)
    }

    func find(_ queue: Name) async throws -> QueueView? {
        guard case .stats(let view) = try await perform(.describe(queue)) else { throw Problem.unanswered }
        return view
    }

    func view(of queue: Name) async throws -> QueueView {
        guard let view = try await find(queue) else { throw SQSError.noQueue(queue.text) }
        return view
    }

    /// Performs an operation that may change a queue's profile, even if it fails.
    @discardableResult
    func change(_ operation: QueueOperation) async throws -> QueueResult {
        defer { if may(operation), let queue = operation.queue { services.profiles.forget(queue, at: .now()) } }
        return try await perform(operation)
    }

    /// Goes on with the profile of a queue for which the caller has `verb`. One that is not `acceptable` is read again
    /// first, so that nothing is refused because of an old label.
    func withProfile(
        of queue: Name,
        to verb: Verb,
        acceptable: (QueueProfile) -> Bool = { _ in true },
        then next: @escaping @Sendable (QueueProfile) throws -> Void
    ) throws {
        try require([Permission(verb, .queue, Array(queue.text.utf8))])
        let now = NIODeadline.now()
        guard let known = services.profiles.profile(of: queue, at: now), acceptable(known.profile) else {
            return submit(.describe(queue)) { try next(self.learn($0, of: queue, askedAt: now)) }
        }
        if known.mustRenew { submit(.describe(queue)) { _ = try? self.learn($0, of: queue, askedAt: now) } }
        try next(known.profile)
    }

    private func learn(_ result: ServiceResult, of queue: Name, askedAt: NIODeadline) throws -> QueueProfile {
        guard case .stats(let view?) = try result.succeeded() else { throw SQSError.noQueue(queue.text) }
        let profile = QueueProfile(view.labels, limit: services.configuration.messageBytes)
        services.profiles.keep(profile, of: queue, askedAt: askedAt)
        return profile
    }
}

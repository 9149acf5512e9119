// SPDX-License-Identifier: Apache-2.0
package import SynclineAccessCore
package import SynclineRESP
package import SynclineServices

/// The one description of each operation. Both parsers, both writers, `COMMAND DOCS`, the suggestions, the OpenAPI
/// document and docs/COMMANDS.md are made from it. The operations themselves are in `Operations/`.
package enum Catalogue {
    package struct Section: Sendable {
        package let name: String
        package let family: CommandFamily
        package let operations: [APIOperation]

        init<Result>(_ name: String, _ family: CommandFamily, _ definitions: [Definition<Result>]) {
            self.name = name
            self.family = family
            operations = definitions.map(\.operation)
        }
    }

    package static let sections: [Section] = [
        Section("sessions", .session, SessionOperations.all),
        Section("locks", .lock, LockOperations.locks),
        Section("semaphores", .semaphore, LockOperations.semaphores),
        Section("elections", .election, LockOperations.elections),
        Section("queues", .queue, QueueOperations.all + QueueRestoreOperations.all),
        Section("messages", .queue, PublishOperations.all + MessageOperations.all + SettleOperations.all),
        Section("consumers", .queue, ConsumerOperations.all),
        Section("cache", .cache, CacheOperations.values + TransactionOperations.all + CacheOperations.administration),
        Section("backups", .cluster, BackupOperations.all),
        Section("tokens", .cluster, TokenOperations.all),
        Section("cluster", .cluster, NodeOperations.cluster + ClusterOperations.all),
        Section("members", .cluster, MemberOperations.all),
        Section("node", .cluster, NodeOperations.node),
        Section("monitoring", .cluster, MonitoringOperations.all + ActivityOperations.all),
    ]
}

/// Something that a client can ask for by a command, a route or both. `Definition` fills it in.
package struct APIOperation: Sendable {
    /// The `operationId` of the OpenAPI document.
    package let id: String
    package let summary: String
    package var notes: [String] = []
    package var fields: [FieldInfo] = []
    /// The request that a service carries out. An operation has either this or `serve`, by which the node answers
    /// itself.
    package var request: (@Sendable (Arguments) throws -> ServiceRequest)?
    package var serve: (@Sendable (Arguments, NodeCall) async throws -> HTTPAnswer)?
    /// The permissions that `serve` needs. Those of a request follow from the request.
    package var permissions: [Permission]?
    /// Whether anybody may ask for it, even where tokens are required.
    package var isOpen = false
    /// Whether it is exempt from rates, because a limit must not lose a lock or a message, or fail a health check.
    package var isFree = false
    /// Whether every node takes the route, whatever its setting `serve` says.
    package var isEverywhere = false

    /// The RESP command. Its name has two words for a subcommand.
    package var command: (name: String, flags: String)?
    /// The schema of the RESP answer. A command without one answers `OK`.
    var respSchema: Schema?
    /// The writer of the RESP answer. It returns false, and writes nothing, when the result has nothing to show.
    package var write: (@Sendable (ServiceResult, inout RESPWriter) throws -> Bool)?
    /// The end of the sentence "The answer is null when …".
    package var nullWhen: String?

    package var route: (method: HTTPMethod, path: String)?
    package var bodySize = BodySize.ordinary
    /// The field whose value is a body that is not JSON. The other fields then stand in the query.
    package var rawBody: FieldInfo?
    package var requestHeaders: KeyValuePairs<String, String> = [:]
    package var answerHeaders: KeyValuePairs<String, String> = [:]
    package var status = 200
    package var otherStatuses: [(status: Int, meaning: String)] = []
    package var contentType = "application/json"
    package var httpSchema: Schema?
    /// The maker of the HTTP answer. It returns nil when the result has nothing to show, and the answer is then the
    /// problem of `absence`.
    package var present: @Sendable (ServiceResult, Arguments) throws -> HTTPAnswer? = { _, _ in nil }
    package var absence: @Sendable (Arguments) throws -> Problem = { _ in .unanswered }
}

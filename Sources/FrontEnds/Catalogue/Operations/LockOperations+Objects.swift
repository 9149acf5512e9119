// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclineRaftCore
import SynclineReplica

// Semaphores and elections are kinds of locks, and they share the fields of locks.
extension LockOperations {
    private static let limit = Field("LIMIT n", .number(1...LockLimits.semaphoreLimit))
        .means("The semaphore's total number of permits.")
    private static let permits = Field("PERMITS k", .number(1...LockLimits.semaphoreLimit)).or(1)
        .means("The number of permits to take or give back.")
    private static let value = Field("VALUE v", .bytes(limit: LockLimits.valueBytes))
        .means("The value that the candidate announces while it leads, such as its address.")

    static let semaphores: [LockDefinition] = [
        LockDefinition("acquireSemaphore", "Takes permits of a semaphore and returns a fencing token.")
            .command("SEMAPHORE.ACQUIRE", "write blocking")
            .route(.post, "/v1/semaphores/{name}/acquire").mayWait
            .takes([name, session, limit, permits, wait, sequence]) {
                var request = try acquire(.semaphore, [AcquireItem(name: $0[name], mode: .exclusive)], $0)
                (request.limit, request.permits) = try ($0[limit], $0[permits])
                guard request.permits > request.limit else { return .lock(.acquire(request)) }
                throw BadRequest.outOfRange(permits.info, 1...Int64(request.limit))
            }
            .answers(.pair(.number("token"), .number("permits"), bare: true)) { $0.grant },
        LockDefinition("releaseSemaphore", "Gives permits back and returns how many the session has left.")
            .command("SEMAPHORE.RELEASE", "write").route(.post, "/v1/semaphores/{name}/release").free
            .takes([name, session, permits, sequence]) { try release(.semaphore, $0, permits: $0[permits]) }
            .answers(.single(.number("permits")), \.holdsLeft),
        inspect("getSemaphore", "semaphore").route(.get, "/v1/semaphores/{name}").note("By RESP, use `LOCK.INFO`."),
    ]

    static let elections: [LockDefinition] = [
        LockDefinition("campaign", "Stands for leader and returns a fencing token once the session is elected.")
            .command("ELECTION.CAMPAIGN", "write blocking")
            .route(.post, "/v1/elections/{name}/campaign").mayWait
            .takes([name, session, value, wait, sequence]) {
                var request = try acquire(.election, [AcquireItem(name: $0[name], mode: .exclusive)], $0)
                request.value = try $0[value]
                return .lock(.acquire(request))
            }
            .answers(.single(.number("token"))) { $0.grant?.token },
        LockDefinition("getElection", "Shows the leader's session, value and token.")
            .command("ELECTION.LEADER", "readonly").route(.get, "/v1/elections/{name}")
            .takes([name, namespace]) {
                try .lockQuery(.electionLeader(namespace: $0[namespace], name: $0[name]), .readIndex)
            }
            .answers(.triple(.name("session"), .electionValue, .number("token"))) {
                if case .electionLeader(let id, let value, let token) = $0 { (id.name, value, token) } else { nil }
            }
            .absent(when: "the election has no leader"),
        LockDefinition("resign", "Gives up leadership and returns how many holds the session has left.")
            .command("ELECTION.RESIGN", "write").route(.post, "/v1/elections/{name}/resign").free
            .takes([name, session, sequence]) { try release(.election, $0) }
            .answers(.single(.number("holds")), \.holdsLeft),
    ]
}

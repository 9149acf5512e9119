// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclineLockCore
package import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica

/// The fields that several services have in common.
package enum CommonFields {
    package static let namespace = Field("NAMESPACE ns", .namespace).or(.defaultNamespace)
        .means("The namespace, which has its own locks and sessions. Its name contains no slash.")
    static let prefix = Field("PREFIX p", .text(0...LockLimits.nameBytes)).or("")
        .means("The prefix of the names to list.")
    static let cursor = Field("CURSOR c", .number()).or(0)
        .means("The cursor of the previous page. It is 0 at the start and after the last page.")
    static let pageSize = Field("COUNT n", json: "limit", .count(1...LockLimits.pageEntries)).or(100)
        .means("The maximum number of entries on a page.")
    static let token = Field("TOKEN t", .number()).means("The fencing token of a grant.")
}

enum SessionOperations {
    private static let (namespace, cursor) = (CommonFields.namespace, CommonFields.cursor)
    private static let pageSize = CommonFields.pageSize
    private static let id = Field("id", .session)
        .means("The session's id. Its namespace, if it has one, stands before a slash.")
    private static let newID = Field("ID id", .text(1...LockLimits.nameBytes)).optional
        .means("An id of your own, which makes a retry harmless. Without one, the server chooses it.")
    static let ttl = Field("TTL ms", .number(LockLimits.ttlMilliseconds)).optional
        .means("The time without renewal after which the session ends. The node's settings give the default.")
    static let label = Field("LABEL text", .text(0...LockLimits.labelBytes)).or("")
        .means("A text that views and deadlock reports show beside the id.")
    private static let owner = Field("OWNER id", .text(0...LockLimits.ownerBytes)).or("")
        .means("The session's owner. Deadlock detection treats sessions of one owner in several namespaces as one.")
    static let delay = Field(
        "LOCKDELAY ms",
        json: "lock_delay_ms",
        .number(0...LockLimits.lockDelayMilliseconds)
    )
    .or(0).means("The time for which the session's locks are granted to nobody if it expires.")

    static let all: [LockDefinition] = [
        LockDefinition("openSession", "Opens a session, which owns locks, and returns its id.")
            .command("SESSION.OPEN", "write").route(.post, "/v1/sessions", status: 201)
            .takes([newID, ttl, label, owner, delay, namespace]) { try .lock(.openSession(open($0))) }
            .answers(.pair(.name("session"), .number("ttl_ms"), bare: true)) {
                if case .sessionOpened(let id, let ttl) = $0 { (id.name, ttl) } else { nil }
            },
        LockDefinition("listSessions", "Lists the sessions of a namespace, page by page.")
            .command("SESSION.LIST", "readonly").route(.get, "/v1/sessions")
            .takes([namespace, cursor, pageSize]) {
                try .lockQuery(.sessions(namespace: $0[namespace], cursor: $0[cursor], limit: $0[pageSize]), .readIndex)
            }
            .answers(.pair(.number("cursor"), .named("sessions", SessionView.view.list))) {
                if case .sessions(let views, let cursor) = $0 { (cursor, views) } else { nil }
            },
        LockDefinition("getSession", "Shows a session with what it holds and waits for.")
            .command("SESSION.INFO", "readonly").route(.get, "/v1/sessions/{id}")
            .takes([id]) { try .lockQuery(.session($0[id]), .readIndex) }
            .answers(SessionView.view) { if case .session(let view) = $0 { view } else { nil } },
        LockDefinition("closeSession", "Closes a session and returns how many locks that released.")
            .command("SESSION.CLOSE", "write").route(.delete, "/v1/sessions/{id}").free
            .takes([id]) { try .lock(.closeSession($0[id])) }
            .answers(.single(.number("locks_released"))) {
                if case .sessionClosed(let count) = $0 { count } else { nil }
            },
        LockDefinition("renewSession", "Renews a session and returns the milliseconds that it has left.")
            .command("SESSION.RENEW", "fast").route(.post, "/v1/sessions/{id}/renew").free
            .takes([id]) { try .renew($0[id]) }
            .answers(.single(.number("ttl_ms"))) { if case .renewed(let ttl) = $0 { ttl } else { nil } },
    ]

    static func open(_ given: Arguments) throws -> OpenSession {
        var id = try given[newID] ?? randomID()
        if given.has(namespace.info.id) {
            let space = try given[namespace]
            let isPlainDefault = space == .defaultNamespace && !id.utf8.contains(UInt8(ascii: "/"))
            if !isPlainDefault, !id.utf8.starts(with: (space.text + "/").utf8) { id = "\(space.text)/\(id)" }
        }
        return try OpenSession(
            id: FieldType.session.decode(.json(.string(id)), newID.info),
            ttlMilliseconds: given[ttl] ?? given.defaultTTL,
            label: given[label],
            owner: given[owner],
            lockDelayMilliseconds: given[delay]
        )
    }

    /// Returns 128 random bits as 26 characters of Crockford's base 32.
    private static func randomID() -> String {
        let alphabet = Array("0123456789abcdefghjkmnpqrstvwxyz")
        let bits = UInt128.random(in: 0 ... .max)
        return String((0..<26).map { (place: Int) in alphabet[Int((bits >> (5 * place)) & 31)] })
    }
}

extension FieldType<Name> {
    /// A namespace. It has no slash, which would be taken for its end in a session's id.
    static let namespace: Self = name(1...LockLimits.namespaceBytes).map { name, field in
        guard name.text.utf8.contains(UInt8(ascii: "/")) else { return name }
        throw BadRequest.notAllowed(field, reason: "it contains a slash")
    }
}

extension FieldType<SessionID> {
    static let session: Self = FieldType<Name>.name(1...LockLimits.nameBytes).map { name, field in
        guard name.text.utf8.first == UInt8(ascii: "/") else { return SessionID(name) }
        throw BadRequest.notAllowed(field, reason: "it begins with a slash")
    }
}

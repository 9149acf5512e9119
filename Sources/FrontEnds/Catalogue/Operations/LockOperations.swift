// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineFormats
import SynclineLockCore
package import SynclinePrimitives
import SynclineRESP
import SynclineRaftCore
import SynclineReplica
import SynclineServices

package enum LockOperations {
    static let (namespace, token) = (CommonFields.namespace, CommonFields.token)
    private static let (prefix, cursor, pageSize) = (CommonFields.prefix, CommonFields.cursor, CommonFields.pageSize)
    package static let name = Field("name", .name(1...LockLimits.nameBytes))
        .means("The name of the lock, semaphore or election within its namespace.")
    static let session = Field("SESSION id", .session)
        .means("The session for which the request acts. The request uses the session's namespace.")
    static let wait = Field("WAIT ms|FOREVER", .wait).or(.none)
        .means("The time that the request waits for its turn. Without it, or with 0, it only tries.")
    static let sequence = Field("SEQ n", json: "sequence", .number(1 ... .max)).optional
        .means("A number that rises within the session. A retry with the same number returns the first result.")
    private static let letters: [String: LockMode] = ["s": .shared, "u": .update, "x": .exclusive]
    private static let newMode = Field("MODE", .word(LockMode.self, abbreviations: letters))
        .means("The mode in which the lock is held. S, U and X are short for the three.")
    private static let mode = newMode.or(.exclusive)
    private static let priority = Field("PRIORITY n", .integer(-1_000_000...1_000_000)).or(0)
        .means("The request's priority. In a deadlock, the request with the lowest is the victim.")
    private static let reason = Field("REASON text", .text(1...LockLimits.reasonBytes))
        .means("The reason that watchers and the node's log are told.")
    private static let item = FieldType.group("WantedLock", [name, mode]) {
        try AcquireItem(name: $0[name], mode: $0[mode])
    }
    private static let items = Field("name mode", json: "locks", item.list(1...LockLimits.items))
        .means("The locks, each named once and with its mode.")
    private static let grants = ReplyFormat.triple(.name("name"), .named("mode", LockMode.view), .number("token")).list

    static let locks: [LockDefinition] = [
        LockDefinition("takeLock", "Acquires a lock in a new session, and returns the fencing token and the session.")
            .note("The node renews the session during the wait. Then renew it yourself, and close it to release.")
            .command("LOCK.TAKE", "write blocking").route(.post, "/v1/locks/{name}/take").mayWait
            .takesLock([
                name, SessionOperations.ttl, wait, mode, SessionOperations.label, SessionOperations.delay, namespace,
            ]) {
                try LockTake(SessionOperations.open($0), AcquireItem(name: $0[name], mode: $0[mode]), wait: $0[wait])
            },

        LockDefinition("acquireLock", "Acquires a lock and returns its fencing token.")
            .note("A session that already holds the lock in a stronger mode keeps that mode.")
            .command("LOCK.ACQUIRE", "write blocking").route(.post, "/v1/locks/{name}/acquire").mayWait
            .takes([name, session, mode, wait, priority, sequence]) {
                try .lock(.acquire(acquire(.lock, [AcquireItem(name: $0[name], mode: $0[mode])], $0)))
            }
            .answersRESP(UInt64.view) { $0.grant?.token }
            .answersHTTP(.triple(.number("token"), .named("mode", LockMode.view), .number("holds"))) { result, given in
                try result.grant.map { ($0.token, try given[mode], $0.holds) }
            },
        LockDefinition("acquireLocks", "Acquires several locks, all or none, and returns their tokens.")
            .command("LOCK.ACQUIREALL", "write blocking").route(.post, "/v1/locks/acquire-all").mayWait
            .takes([session, wait, priority, sequence, items], acquireAll)
            .answersRESP(UInt64.view.list) { if case .granted(let tokens, _) = $0 { tokens } else { nil } }
            .answersHTTP(.single(.named("locks", grants))) { result, given in
                guard case .granted(let tokens, _) = result else { return nil }
                return zip(try given[items], tokens).map { ($0.name, $0.mode, $1) }
            },
        LockDefinition("convertLock", "Changes the mode of a held lock and returns its token.")
            .command("LOCK.CONVERT", "write blocking").route(.post, "/v1/locks/{name}/convert").mayWait
            .takes([name, session, newMode, wait, sequence]) {
                var convert = try Convert(session: $0[session], name: $0[name], mode: $0[newMode], wait: $0[wait])
                convert.sequence = try $0[sequence]
                return .lock(.convert(convert))
            }
            .answersRESP(UInt64.view) { if case .converted(let token) = $0 { token } else { nil } }
            .answersHTTP(.pair(.number("token"), .named("mode", LockMode.view))) {
                if case .converted(let token) = $0 { (token, try $1[newMode]) } else { nil }
            },
        LockDefinition("releaseLock", "Releases a lock once and returns how many holds the session has left.")
            .command("LOCK.RELEASE", "write").route(.post, "/v1/locks/{name}/release").free
            .takes([name, session, sequence]) { try release(.lock, $0) }
            .answers(.single(.number("holds")), \.holdsLeft),
        inspect("getLock", "lock").command("LOCK.INFO", "readonly").route(.get, "/v1/locks/{name}"),
        LockDefinition("listLocks", "Lists the locks of a namespace, page by page.")
            .command("LOCK.LIST", "readonly").route(.get, "/v1/locks").everywhere
            .takes([namespace, prefix, cursor, pageSize]) {
                try .lockQuery(
                    .list(namespace: $0[namespace], prefix: $0[prefix], cursor: $0[cursor], limit: $0[pageSize]),
                    .readIndex
                )
            }
            .answers(.pair(.number("cursor"), .named("locks", ObjectView.view.list))) {
                if case .list(let views, let cursor) = $0 { (cursor, views) } else { nil }
            },
        LockDefinition(
            "checkLock",
            "Tells whether a token belongs to a current holder. The grant to write the lock allows this too."
        )
        .command("LOCK.CHECK", "readonly").route(.get, "/v1/locks/{name}/check").free
        .takes([name, token, namespace]) {
            try .lockQuery(.check(namespace: $0[namespace], name: $0[name], token: $0[token]), .readIndex)
        }
        .answers(.single(.flag("current"))) { if case .check(let isCurrent) = $0 { isCurrent } else { nil } },
        LockDefinition("breakLock", "Takes a lock from its holders and returns how many there were.")
            .command("LOCK.BREAK", "write admin").route(.post, "/v1/locks/{name}/break").everywhere
            .takes([name, reason, namespace]) {
                try .lock(.breakLock(namespace: $0[namespace], name: $0[name], reason: $0[reason]))
            }
            .answers(.single(.number("holders_removed"))) { if case .broken(let count) = $0 { count } else { nil } },
    ]

    static func inspect(_ id: String, _ noun: String) -> LockDefinition {
        LockDefinition(id, "Shows who holds a \(noun) and who waits for it.")
            .takes([name, namespace]) { try .lockQuery(.object(namespace: $0[namespace], name: $0[name]), .readIndex) }
            .answers(ObjectView.view) { if case .object(let view) = $0 { view } else { nil } }
            .absent(when: "nobody holds the \(noun) or waits for it")
    }

    static func acquire(_ kind: ObjectKind, _ items: [AcquireItem], _ given: Arguments) throws -> Acquire {
        try Acquire(
            session: given[session],
            kind: kind,
            items: items,
            wait: given[wait],
            priority: given[priority],
            sequence: given[sequence]
        )
    }

    private static func acquireAll(_ given: Arguments) throws -> Request {
        let wanted = try given[items]
        var names = Set<Name>()
        for item in wanted where !names.insert(item.name).inserted {
            throw BadRequest.notAllowed(items.info, reason: "'\(item.name)' is named twice")
        }
        return .lock(.acquire(try acquire(.lock, wanted, given)))
    }

    static func release(_ kind: ObjectKind, _ given: Arguments, permits: UInt64 = 1) throws -> Request {
        var release = try Release(session: given[session], kind: kind, name: given[name], permits: permits)
        release.sequence = try given[sequence]
        return .lock(.release(release))
    }
}

extension LockDefinition {
    var mayWait: Self {
        null(when: "the request was not granted in time")
            .status(409, "The request was not granted in time (`held`), or it would wait forever (`deadlock`).")
    }
}

extension LockResponse {
    var grant: (token: UInt64, holds: UInt64)? {
        if case .granted(let tokens, let holds) = self, let token = tokens.first { (token, holds) } else { nil }
    }

    var holdsLeft: UInt64? { if case .released(let left) = self { left } else { nil } }
}

extension FieldType<Wait> {
    private static let span = FieldType<UInt64>.number(0...LockLimits.waitMilliseconds)

    fileprivate static let wait = Self(schema: .oneOf([span.schema, .words(["forever"])])) { argument, field in
        switch argument {
        case .bytes(let word) where word.withUnsafeReadableBytes({ $0.isOption("FOREVER") }): return .forever
        case .json(.string(let word)) where word.lowercased() == "forever": return .forever
        case .json(.string): throw BadRequest.wrongType(field.json, expected: "an integer or \"forever\"")
        default:
            let milliseconds = try span.decode(argument, field)
            return milliseconds == 0 ? .none : .milliseconds(milliseconds)
        }
    }
}

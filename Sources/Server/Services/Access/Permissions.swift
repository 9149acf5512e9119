// SPDX-License-Identifier: Apache-2.0
package import SynclineAccessCore
package import SynclineCacheCore
import SynclineCollectionCore
import SynclineLockCore
import SynclinePorts
package import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica

// Every request states here which permissions it requires. No switch has a default, so a request without a rule does
// not compile.

extension Permission {
    package static let someLock = Permission(.read, .lock, [], .some)

    package static let wholeCache = Permission(.admin, .cache, [], .every)

    /// Whoever may use any key may run scripts. Each command of a script is checked by itself.
    package static func someKey(_ login: Login, in database: CacheDatabase = .zero) -> Permission {
        .cache(login.may(.cache(.write, .some, in: database)) ? .write : .read, .some, in: database)
    }

    package static func cache(_ verb: Verb, _ extent: Extent, in database: CacheDatabase) -> Permission {
        Permission(verb, .cache, [], extent, database: database.number)
    }

    package static func node(_ verb: Verb) -> Permission { Permission(verb, .node, [], .every) }
    static func cache(_ verb: Verb, _ key: CacheKey) -> Permission {
        Permission(verb, .cache, key.name, database: key.database.number)
    }
    static func queue(_ verb: Verb, _ name: Name) -> Permission { Permission(verb, .queue, Array(name.text.utf8)) }

    /// Producers and administrators look a queue up too, so any verb will do.
    package static func anyUse(of queue: Name, by login: Login) -> Permission {
        anyUse(by: login) { .queue($0, queue) }
    }

    fileprivate static func anyUse(by login: Login, _ permission: (Verb) -> Permission) -> Permission {
        permission([.read, .write, .admin].first { login.may(permission($0)) } ?? .read)
    }
}

extension ServiceRequest {
    package func permissions(of login: Login) -> [Permission] {
        switch self {
        case .lock(let request): request.permissions(of: login)
        case .queue(let operation): operation.permissions(of: login)
        case .cache(let request): request.permissions(of: login)
        case .take(let take): take.acquire.permissions(of: login)
        case .token: [.all]
        }
    }
}

extension Request {
    func permissions(of login: Login) -> [Permission] {
        func use(_ session: SessionID, for names: [Name] = []) -> [Permission] {
            let locks = names.map { Permission.lock(.write, session.namespace, $0) }
            if login.isAnothers(session.name) { return [.lock(.admin, session.namespace, "", .every)] + locks }
            return names.isEmpty ? [.lock(.write, session.namespace, "", .some)] : locks
        }
        switch self {
        case .lock(.openSession(let open)): return use(open.id)
        case .lock(.closeSession(let session)), .renew(let session): return use(session)
        case .lock(.acquire(let acquire)): return use(acquire.session, for: acquire.items.map(\.name))
        case .lock(.convert(let convert)): return use(convert.session, for: [convert.name])
        case .lock(.release(let release)): return use(release.session, for: [release.name])
        case .lock(.breakLock(let namespace, let name, _)): return [.lock(.admin, namespace, name)]
        case .lockQuery(.session(let session), _): return login.oversees(session.namespace) ? [] : use(session)
        case .lockQuery(.sessions(let namespace, _, _), _):
            return login.oversees(namespace) ? [] : [.lock(.write, namespace, "", .some)]
        case .lockQuery(.list(let namespace, _, _, _), _): return [.lock(.read, namespace, "", .some)]
        // A holder asks whether its lock was broken, and may have no other grant than that for taking it.
        case .lockQuery(.check(let namespace, let name, _), _):
            let take = Permission.lock(.write, namespace, name)
            let read = Permission.lock(.read, namespace, name)
            return [login.may(take) && !login.may(read) ? take : read]
        case .lockQuery(.object(let namespace, let name), _),
            .lockQuery(.electionLeader(let namespace, let name), _):
            return [.lock(.read, namespace, name)]
        // No front end sends the others in this form.
        case .lock(.cancel), .lock(.expireSession), .lock(.timeoutWait), .lock(.endLockDelay),
            .lock(.abortWait), .queue, .queueQuery, .renewConsumer, .cache, .access, .accessTable, .cluster, .commit:
            return [.all]
        }
    }
}

extension QueueOperation {
    func permissions(of login: Login) -> [Permission] {
        func use(_ queue: Name, _ consumer: Name) -> Permission {
            .queue(login.isAnothers(consumer) ? .admin : .read, queue)
        }
        func direct(_ queue: Name, to target: Name, _ verbs: Verb...) -> [Permission] {
            [.queue(.admin, queue)] + (target.byteCount == 0 ? [] : verbs.map { .queue($0, target) })
        }
        switch self {
        case .publish(let publish):
            return [.queue(.write, publish.queue)]
                + (publish.guardedBy.map { [.lock(.read, $0.namespace, $0.name)] } ?? [])
        case .receive(let receive):
            return [.queue(.read, receive.queue)]
                + (receive.consumer == "" ? [] : [use(receive.queue, receive.consumer)])
        case .settle(let settle): return [.queue(.read, settle.queue)]
        case .peek(let name, _, _, _), .message(let name, _), .stats(let name), .consumer(let name, _),
            .find(let name, _):
            return [.queue(.read, name)]
        case .openConsumer(let name, let open): return [use(name, open.id)]
        case .renewConsumer(let name, let id), .closeConsumer(let name, let id), .resumeConsumer(let name, let id, _):
            return [use(name, id)]
        case .describe(let name): return [.anyUse(of: name, by: login)]
        case .listUsable: return [.anyUse(by: login) { Permission($0, .queue, [], .some) }]
        case .list: return [Permission(.read, .queue, [], .some)]
        // A dead-letter queue gets as many lanes as its source, which cannot be undone.
        case .amend(let name, let amendment): return direct(name, to: amendment.deadLetter ?? "", .write, .admin)
        case .declare(let name, let settings), .create(let name, let settings, _):
            return direct(name, to: settings.deadLetter, .write, .admin)
        case .update(let name, let change):
            var settings = QueueSettings()
            change(&settings)
            return direct(name, to: settings.deadLetter, .write, .admin)
        case .redrive(let redrive), .redriveMessage(let redrive, _):
            return direct(redrive.queue, to: redrive.target, .write)
        // A redrive needs no grant for a letter's origin.
        case .restoreLetter(let restore):
            return direct(restore.publish.queue, to: restore.letter.originQueue, .write)
        case .delete(let name), .cancel(let name, _), .purge(let name), .pause(let name, _), .resume(let name, _),
            .cancelRedrive(let name), .moveTasks(let name):
            return [.queue(.admin, name)]
        }
    }
}

extension CacheRequest {
    package func permissions(of login: Login) -> [Permission] {
        switch self {
        case .read(let key), .inspect(let key): [.cache(.read, key)]
        case .readMany(let keys), .watch(let keys): keys.map { .cache(.read, $0) }
        case .write(let key, let operation, let options):
            operation.permissions(key) + (options.lock.map { [.lock(.read, $0.namespace, $0.name)] } ?? [])
        case .writeMany(let writes), .setAll(let writes, _): writes.flatMap { $0.operation.permissions($0.key) }
        case .move(let move): [.cache(.read, move.source)] + writtenKeys.map { .cache(.write, $0) }
        case .merge(let merge): merge.sources.map { .cache(.read, $0) } + [.cache(.write, merge.target)]
        case .script(let call): [.someKey(login, in: call.database)]
        case .replicate(let database): [.someKey(login, in: database)]
        case .transaction(let transaction): transaction.permissions(of: login)
        case .evict(let key): [.cache(.write, key)]
        case .collections(let request):
            request.sources.map { .cache(.read, $0) } + writtenKeys.map { .cache(.write, $0) }
        case .publish(let message): [Permission(.write, .channel, message.channel)]
        case .subscriptions(.subscribers(let channels, _)): channels.map { Permission(.read, .channel, $0) }
        case .subscriptions: [Permission(.read, .channel, [], .some)]
        case .scan(let scan): [.cache(.read, .some, in: scan.database)]
        case .keys(_, let database), .randomKey(let database): [.cache(.read, .some, in: database)]
        case .clear(let databases): databases.members.map { .cache(.admin, .every, in: $0) }
        case .count, .statistics: [.node(.read)]
        case .removeAll, .flush, .reseal: [.wholeCache]
        }
    }
}

extension RequestTransaction {
    /// A check tells no more than a conditional write does, so it is a part of the write if it compares no content.
    fileprivate func permissions(of login: Login) -> [Permission] {
        let permissions = requests.flatMap { $0.permissions(of: login) }
        guard !checks.isEmpty else { return permissions }
        let written = Set(
            permissions.lazy.filter { $0.verb == .write && $0.service == .cache && $0.extent == .exact }
                .map { CacheKey($0.name, in: CacheDatabase($0.database ?? 0) ?? .zero) }
        )
        let reads = checks.filter { $0.condition.compared != nil || !written.contains($0.key) }
        return reads.map { .cache(.read, $0.key) } + permissions
    }
}

extension CacheOperation {
    /// A write that returns or compares content is also a read.
    fileprivate func permissions(_ key: CacheKey) -> [Permission] {
        showsContent ? [.cache(.write, key), .cache(.read, key)] : [.cache(.write, key)]
    }
}

extension BackupStep {
    /// A backup shows everything, and it delays everybody's writes for a moment.
    package static let permissions =
        [Permission.node(.admin)] + [Service.cache, .queue, .lock, .node].map { Permission(.read, $0, [], .every) }
}

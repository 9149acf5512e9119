// SPDX-License-Identifier: Apache-2.0
import Glibc
package import Logging
package import NIOCore
import NIOSSL
package import SynclineCacheCore
package import SynclinePorts
package import SynclinePrimitives
package import SynclineSecrets
import SynclineTLS

/// Redis as the cache's backing store, either one server or a Redis Cluster. Each node has one. It connects when it is
/// made and reconnects whenever it must, until it is stopped.
///
/// Any thread may call it. Each completion is called exactly once, on the store's own event loop, and never before the
/// call has returned.
///
/// Only the home of a shard writes here, and it has at most one write of a key under way. A deletion is physical and
/// leaves no version behind by which an older write could be recognised.
package final class RedisBackingStore: BackingStore {
    struct Settings: Sendable {
        let address: RedisAddress
        let cluster: UInt64
        let configuration: RedisConfiguration
        let tls: NIOSSLContext?
        let logger: Logger
        let onLoss: @Sendable (BackingStoreLoss) -> Void
    }

    private let eventLoop: any EventLoop
    private let client: NIOLoopBoundBox<RedisClient?>
    private let board = StateBoard()

    /// - Parameters:
    ///   - cluster: the id of the Syncline cluster; those that share a Redis must differ in it.
    ///   - onLoss: called on the event loop; the caller writes back what it has and raises the fences anew.
    package init(
        _ address: RedisAddress,
        cluster: UInt64,
        configuration: RedisConfiguration,
        eventLoop: any EventLoop,
        logger: Logger,
        onLoss: @escaping @Sendable (BackingStoreLoss) -> Void
    ) throws(RedisConfigurationError) {
        let settings = Settings(
            address: address,
            cluster: cluster,
            configuration: configuration,
            tls: address.usesTLS ? try configuration.tls.context() : nil,
            logger: logger,
            onLoss: onLoss
        )
        self.eventLoop = eventLoop
        client = .makeEmptyBox(eventLoop: eventLoop)
        let (client, board) = (client, board)
        eventLoop.execute {
            let made = RedisClient(settings, eventLoop: eventLoop, board: board)
            client.value = made
            made.start()
        }
    }

    /// Everything under way fails; nothing may be asked of it afterwards but its state.
    package func stop() -> EventLoopFuture<Void> {
        let client = client
        return eventLoop.submit {
            client.value?.stop()
            client.value = nil
        }
    }

    /// Later connections log in with these. Open ones stay, since Redis does not ask them again.
    package func logIn(as user: String?, password: Secret?) {
        eventLoop.execute { [client] in
            client.value?.address.user = user
            client.value?.address.password = password
        }
    }

    package var state: BackingStoreState { board.current }
    package var isConnected: Bool { state.isConnected }
    package var lossCount: UInt64 { state.counts.losses }

    /// Every call goes through the loop's queue, so that calls keep their order and no completion comes early.
    private func onLoop<Value>(
        _ completion: @escaping Completion<Value>,
        _ body: @escaping @Sendable (RedisClient) -> Void
    ) {
        eventLoop.execute { [client] in
            if let client = client.value { body(client) } else { completion(.failure(.stopped)) }
        }
    }

    /// Makes writes of older epochs fail. A new home does this before its first read, and may repeat it.
    package func raiseFence(_ shard: ShardID, epoch: UInt64, completion: @escaping Completion<BackingStoreFence>) {
        onLoop(completion) { $0.raiseFence(shard, epoch: epoch, completion: completion) }
    }

    /// Answers nil if the key is absent.
    package func fetch(_ shard: ShardID, _ key: CacheKey, completion: @escaping Completion<BackingStoreEntry?>) {
        onLoop(completion) { $0.fetch(shard, key, completion: completion) }
    }

    /// Answers each write, in order. Success means that the store has this version of the key or a later one.
    package func store(
        _ shard: ShardID,
        epoch: UInt64,
        _ writes: [BackingStoreWrite],
        completion: @escaping @Sendable ([Result<Void, BackingStoreError>]) -> Void
    ) {
        let failAll: Completion<Void> = { failure in completion(writes.map { _ in failure }) }
        onLoop(failAll) { $0.store(shard, epoch: epoch, writes, completion: completion) }
    }

    /// Answers about `count` of the shard's keys, from the beginning if `cursor` is nil. A key may come twice. Every
    /// key that existed throughout has come when the page's `next` is nil.
    package func scan(
        _ shard: ShardID,
        cursor: BackingStoreCursor?,
        count: Int,
        in database: CacheDatabase = .zero,
        completion: @escaping Completion<BackingStorePage>
    ) {
        onLoop(completion) { $0.scan(shard, cursor: cursor, count: count, in: database, completion: completion) }
    }

    /// Deletes the shard's keys with versions up to `through` and counts them. After a failure some may be gone.
    package func removeAll(
        _ shard: ShardID,
        epoch: UInt64,
        through: CacheVersion,
        in databases: DatabaseSet = .all,
        completion: @escaping Completion<UInt64>
    ) {
        onLoop(completion) {
            $0.removeAll(shard, epoch: epoch, through: through, in: databases, completion: completion)
        }
    }
}

/// An operator has to correct this before there can be a connection.
package enum RedisConfigurationError: Error, Sendable, Equatable, CustomStringConvertible {
    case file(path: String, reason: String)
    case certificateWithoutKey
    case tls(reason: String)

    package var description: String {
        switch self {
        case .file(let path, let reason): "the file \(path) cannot be used: \(reason)"
        case .certificateWithoutKey: "a certificate needs its key, and a key needs its certificate"
        case .tls(let reason): "TLS cannot be set up: \(reason)"
        }
    }
}

extension RedisConfiguration.TLS {
    fileprivate func context() throws(RedisConfigurationError) -> NIOSSLContext {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.minimumTLSVersion = .tlsv12
        if !verifiesServer { configuration.certificateVerification = .none }
        if let authorityFile {
            let roots = try Self.read(authorityFile) { try NIOSSLCertificate.fromPEMBytes($0) }
            // BoringSSL tries only the first authority of a name, which after a renewal may be the expired one.
            configuration.trustRoots = .certificates(roots.sorted { $0.notValidAfter > $1.notValidAfter })
        }
        switch (certificateFile, keyFile) {
        case (nil, nil): break
        case (let certificate?, let key?):
            configuration.certificateChain = try Self.read(certificate) {
                try NIOSSLCertificate.fromPEMBytes($0)
            }.map { .certificate($0) }
            configuration.privateKey = .privateKey(try Self.read(key) { try NIOSSLPrivateKey(bytes: $0, format: .pem) })
        default: throw .certificateWithoutKey
        }
        do {
            return try NIOSSLContext(configuration: configuration)
        } catch {
            throw .tls(reason: error.inWords)
        }
    }

    /// Gives `body` the text of a PEM file, which editors may have saved as UTF-16 or with a byte-order mark.
    private static func read<Value>(
        _ path: String,
        _ body: ([UInt8]) throws -> Value
    ) throws(RedisConfigurationError) -> Value {
        do {
            guard let file = fopen(path, "r") else { throw IOError(errnoCode: errno, reason: "open") }
            defer { fclose(file) }
            // More than any list of authorities.
            let bytes = [UInt8](unsafeUninitializedCapacity: 16 << 20) { $1 = fread($0.baseAddress, 1, $0.count, file) }
            return try body(TextDecoder.utf8(bytes))
        } catch {
            throw .file(path: path, reason: error.inWords)
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclinePrimitives
package import SynclineServices

private let databaseField = Field("db", .integer(0...Int64(CacheDatabase.count - 1))).optional.httpOnly
    .means("The database. Without it, keys are those of database 0.")

extension CacheDefinition {
    /// `make` speaks of database 0. HTTP names another by a field, and RESP by SELECT.
    func takesKeys(_ fields: [any AnyField], _ make: @escaping @Sendable (Arguments) throws -> CacheRequest) -> Self {
        takes(fields + [databaseField]) { given in
            guard let number = try given[databaseField], let database = CacheDatabase(number) else {
                return try make(given)
            }
            return try make(given).moved(to: database)
        }
    }
}

extension CacheRequest {
    /// Returns a request of the catalogue as it is in a database.
    package func moved(to database: CacheDatabase) -> CacheRequest {
        func moved(_ key: CacheKey) -> CacheKey { key.database == database ? key : CacheKey(key.name, in: database) }
        switch self {
        case .read(let key): return .read(moved(key))
        case .write(let key, let operation, let options): return .write(moved(key), operation, options)
        case .inspect(let key): return .inspect(moved(key))
        case .evict(let key): return .evict(moved(key))
        case .count: return .count(database)
        case .removeAll: return .clear(DatabaseSet(only: database))
        case .scan(var scan):
            scan.database = database
            return .scan(scan)
        case .transaction(var transaction):
            for place in transaction.checks.indices {
                transaction.checks[place].key = moved(transaction.checks[place].key)
            }
            transaction.requests = transaction.requests.map { $0.moved(to: database) }
            return .transaction(transaction)
        case .statistics, .flush, .reseal: return self
        case .readMany, .watch, .writeMany, .setAll, .move, .merge, .script, .keys, .randomKey, .clear, .replicate,
            .collections, .publish, .subscriptions:
            invariantFailure("the catalogue has made a request that only Redis' commands make")
        }
    }
}

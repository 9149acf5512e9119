// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclineEncryption

/// The choice of which keys of a transaction the node reads, and whose operations it forwards to their homes.
struct TransactionPlan {
    /// The most values that a home returns for one transaction, limited because each may have the largest size.
    static let forwardedValues = (64 << 20) / CacheLimits.valueBytes

    private(set) var read: [CacheKey] = []
    private(set) var forwarded: [CacheKey] = []
    /// All the keys that the transaction names.
    private(set) var named: [CacheKey] = []

    init() {}

    init(_ survey: Survey, _ transaction: RequestTransaction) {
        let (consulted, written) = (survey.consulted.keys, survey.written)
        if written.keys.isEmpty {
            (read, forwarded, named) = (consulted, [], consulted)
            return
        }
        named = consulted.isEmpty ? written.keys : (consulted + written.keys).distinct
        guard let values = survey.returnedValues(readsOnlyValues: transaction.readsOnlyValues),
            values <= Self.forwardedValues
        else {
            (read, forwarded) = (consulted, [])
            return
        }
        forwarded = written.keys
        read = (transaction.checks.map(\.key) + consulted.filter { !written.contains($0) }).distinct
    }

    /// Lets the node work out all values, of which the homes then get only the last.
    mutating func stopForwarding() { (read, forwarded) = (named, []) }

    /// Whether the homes can answer all of it, so that nothing has to be read.
    var isForwarded: Bool { read.isEmpty && !forwarded.isEmpty }

    /// The keys of a transaction, gathered request by request so that a long one can pause.
    struct Survey {
        private let encryption: EncryptingCachePort?
        fileprivate var consulted = KeyIndex()
        fileprivate var written = KeyIndex()
        /// The number of reads of each consulted key, as far as the last that has one.
        private var reads: [Int] = []
        /// The number of writes that return a value.
        private var values = 0
        private var mayForward = true

        init(_ checks: [CacheCheck], encryption: EncryptingCachePort?) {
            self.encryption = encryption
            for check in checks { consulted.insert(check.key) }
        }

        /// Whether the keys are too many for a transaction already, so that further ones need not be looked at.
        var isTooLarge: Bool { max(consulted.keys.count, written.keys.count) > TransactionLimits.keys }

        /// - Parameter mayUse: A script's key is read ahead, and may be held, only if its caller may use it.
        mutating func add(_ request: CacheRequest, mayUse: (CacheKey) -> Bool) {
            switch request {
            case .read(let key): add(read: key)
            case .collections(let asked) where asked.loneRead != nil: add(read: asked.keys[0])
            case .publish: break
            case .readMany(let keys): for key in keys where !isTooLarge { add(read: key) }
            case .write(let key, let operation, _): add(key, operation, isConsulted: operation.needsCurrent)
            case .writeMany(let writes):
                for one in writes where !isTooLarge {
                    add(one.key, one.operation, isConsulted: one.operation.needsCurrent)
                }
            case .setAll(let writes, let onlyIfNew):
                for one in writes where !isTooLarge { add(one.key, one.operation, isConsulted: onlyIfNew) }
                if onlyIfNew { mayForward = false }
            case .script(let call):
                for key in call.declaredKeys where !isTooLarge && mayUse(key) { consulted.insert(key) }
                mayForward = false
            default:
                for key in request.consultedKeys { consulted.insert(key) }
                for key in request.writtenKeys { written.insert(key) }
                mayForward = false
            }
        }

        private mutating func add(read key: CacheKey) {
            let place = consulted.insert(key)
            while reads.count <= place { reads.append(0) }
            reads[place] += 1
        }

        private mutating func add(_ key: CacheKey, _ operation: CacheOperation, isConsulted: Bool) {
            if isConsulted { consulted.insert(key) }
            written.insert(key)
            if operation.returnsString { values += 1 }
            if !homeCanCarryOut(operation, on: key) { mayForward = false }
        }

        private func homeCanCarryOut(_ operation: CacheOperation, on key: CacheKey) -> Bool {
            encryption?.needsValue(of: key, for: operation) != true
        }

        /// Returns nil if the homes cannot answer.
        fileprivate func returnedValues(readsOnlyValues: Bool) -> Int? {
            guard mayForward else { return nil }
            var values = values
            for (key, count) in zip(consulted.keys, reads) where count > 0 && written.contains(key) {
                guard readsOnlyValues, homeCanCarryOut(.get, on: key) else { return nil }
                if CacheOperation.get.returnsString { values += count }
            }
            return values
        }
    }
}

extension CacheRequest {
    var isRemoval: Bool {
        if case .writeMany(let writes) = self { return writes.allSatisfy { $0.operation == .delete } }
        return if case .write(_, .delete, _) = self { true } else { false }
    }

    /// The answer or the effect depends on what stands under these keys.
    var consultedKeys: [CacheKey] {
        switch self {
        case .write(let key, let operation, _): operation.needsCurrent ? [key] : []
        case .writeMany(let writes): writes.filter(\.operation.needsCurrent).map(\.key)
        case .setAll(let writes, let onlyIfNew): onlyIfNew ? writes.map(\.key) : []
        case .move(let move): move.replacesTarget ? [move.source] : [move.source, move.target]
        case .merge(let merge): merge.sources + [merge.target]
        case .collections(let request): request.keys
        default: readKeys
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePorts
import SynclinePrimitives

/// The options of SET and GETEX, in any order.
struct SetOptions {
    private enum Option: CaseIterable {
        case ex, px, exAt, pxAt, keepTTL, persist, nx, xx, ifEq, ifNe, ifVersion
        case get, durability, lock, token, namespace

        static let all = allCases
        static let index = CommandIndex(all.map { "\($0)" })
    }

    private(set) var expiry: ExpiryChange?
    private(set) var wantsOld = false
    private(set) var condition = CacheCondition.always
    private var durability: CacheDurability?
    private var lockName: Name?
    private var lockToken: UInt64?
    private var lockNamespace: Name?

    init(_ words: inout Words, isSet: Bool) throws(RedisError) {
        // Times exclude each other, and so do conditions. The same one may come again, and then the last counts.
        var time: Option?
        var comparison: Option?
        var amount: Words?
        while !words.isEmpty {
            guard let option = Option.index.position(of: try words.borrow()).map({ Option.all[$0] }) else {
                throw .syntax
            }
            switch option {
            case .persist where isSet, .keepTTL where !isSet: throw .syntax
            case .ex, .px, .exAt, .pxAt, .keepTTL, .persist:
                guard exchange(&time, with: option) ?? option == option else { throw .syntax }
                if option != .keepTTL, option != .persist { amount = try words.postpone() }
            case _ where !isSet: throw .syntax
            case .nx, .xx, .ifEq, .ifNe, .ifVersion:
                guard exchange(&comparison, with: option) ?? option == option else { throw .syntax }
                try read(option, from: &words)
            default: try read(option, from: &words)
            }
        }
        guard let time else { return }
        let unit: TimeUnit = time == .ex || time == .exAt ? .seconds : .milliseconds
        let named = try amount?.expiry(in: unit, isMoment: time == .exAt || time == .pxAt, from: 1)
        expiry = named ?? (isSet ? .keep : .never)
    }

    private mutating func read(_ option: Option, from words: inout Words) throws(RedisError) {
        switch option {
        case .nx: condition = .absent
        case .xx: condition = .present
        case .get: wantsOld = true
        case _ where words.isEmpty: throw .syntax
        case .ifEq: condition = .equals(try words.value())
        case .ifNe: condition = .differs(try words.value())
        case .ifVersion:
            let text = words.quoted()
            guard let version = CacheVersion(text) else {
                throw RedisError("'\(text)' is not a version; versions look like 1205 or 1205.3")
            }
            condition = .version(version)
        case .durability:
            let text = words.quoted()
            durability = CacheDurability(word: text)
            guard durability == nil else { return }
            let known = CacheDurability.allCases.map { $0.word.uppercased() }
            throw RedisError("'\(text)' is not a DURABILITY; use one of \(known.joined(separator: ", "))")
        case .lock: lockName = try Self.name(words.next(), of: "LOCK", limit: LockLimits.nameBytes)
        case .namespace:
            let bytes = try words.next()
            lockNamespace = try Self.name(bytes, of: "NAMESPACE", limit: LockLimits.namespaceBytes)
            if bytes.contains(UInt8(ascii: "/")) {
                throw RedisError("NAMESPACE is not acceptable: it contains a slash")
            }
        case .token: lockToken = UInt64(try words.integer(from: 0))
        default: throw .syntax
        }
    }

    private static func name(_ bytes: [UInt8], of option: String, limit: Int) throws(RedisError) -> Name {
        guard !bytes.isEmpty else { throw RedisError("\(option) must not be empty") }
        guard bytes.count <= limit else { throw RedisError("\(option) is too long (limit \(limit) bytes)") }
        guard let text = String(validating: bytes, as: UTF8.self) else {
            throw RedisError("\(option) is not valid UTF-8")
        }
        return Name(text)
    }

    func writeOptions() throws(RedisError) -> CacheWriteOptions {
        guard lockName != nil || lockToken != nil || lockNamespace != nil else {
            return CacheWriteOptions(durability: durability)
        }
        guard let lockName, let lockToken else {
            throw RedisError("LOCK and TOKEN come together: SET key value LOCK name TOKEN t [NAMESPACE ns]")
        }
        let lock = CacheLockGuard(namespace: lockNamespace ?? .defaultNamespace, name: lockName, token: lockToken)
        return CacheWriteOptions(durability: durability, lock: lock)
    }
}

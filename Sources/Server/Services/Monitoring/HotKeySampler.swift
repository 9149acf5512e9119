// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization
package import SynclineCacheCore
package import SynclinePrimitives

/// A client that uses a key. It stands for all connections with its host, name and principal.
package struct KeyUser: Sendable, FieldList {
    package static var vacant: KeyUser { KeyUser(id: nil, address: "", name: "", principal: "") }

    /// The id of its connection, or nil for a client of HTTP.
    package var id: UInt64?
    package var address: String
    package var name: String
    package var principal: String
    package internal(set) var requests = 0

    package init(id: UInt64?, address: String, name: String, principal: String) {
        self.id = id
        self.address = address
        self.name = name
        self.principal = principal
    }

    var identity: String {
        "\(address.prefix(upTo: address.lastIndex(of: ":") ?? address.endIndex)) \(name) \(principal)"
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&id)
        try coder.field(&address)
        try coder.field(&name)
        try coder.field(&principal)
        try coder.field(&requests)
    }
}

/// The estimates of one node for its last seconds.
struct KeySample: Sendable, FieldList {
    struct Row: Sendable, FieldList {
        static var vacant: Row { Row(key: CacheKey([])) }

        var key: CacheKey
        var requests = 0
        var users: [KeyUser] = []

        mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
            try coder.field(&key)
            try coder.field(&requests)
            try coder.field(&users)
        }
    }

    static var vacant: KeySample { KeySample() }

    var milliseconds = 0
    var requests = 0
    var rows: [Row] = []

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&milliseconds)
        try coder.field(&requests)
        try coder.field(&rows)
    }
}

/// Samples the keys of a node's requests, but only while somebody looks. Any thread may use it.
package final class HotKeySampler: Sendable {
    private struct Window {
        let began: NIODeadline
        var requests = 0
        var keys = FrequentItems<CacheKey, FrequentItems<String, KeyUser>>(capacity: HotKeySampler.keys)
    }

    private struct State {
        var wantedUntil: NIODeadline
        var older: Window?
        var newer: Window
        /// The samples since the stride was last judged.
        var batch: (began: NIODeadline, samples: Int)

        mutating func turn(at now: NIODeadline) {
            guard now - newer.began >= HotKeySampler.window else { return }
            older = now - newer.began < HotKeySampler.window * 2 ? newer : nil
            newer = Window(began: now)
        }
    }

    /// The most keys of one command that count.
    package static let keysPerCommand = 16
    static let keys = 512
    static let usersPerKey = 4
    static let window = TimeAmount.seconds(4)
    /// How long it goes on after the last look.
    static let patience = TimeAmount.seconds(60)
    /// The stride doubles if a second brings this many samples, so that sampling costs a busy node little.
    static let samplesPerSecond = 2_000

    private let chosenStride = Atomic(0)
    private let state = Mutex<State?>(nil)

    /// One request in so many is to be noted. It is a power of two, or zero while nobody looks.
    package var stride: Int { chosenStride.load(ordering: .relaxed) }

    /// - Parameter stride: The stride by which the request was drawn.
    package func note(_ keys: [CacheKey], by user: KeyUser, stride: Int, at now: NIODeadline) {
        let identity = user.identity
        state.withLock { kept in
            guard var state = kept.take(), now < state.wantedUntil else {
                return chosenStride.store(0, ordering: .relaxed)
            }
            state.turn(at: now)
            state.newer.requests += stride
            for key in keys.prefix(Self.keysPerCommand) {
                state.newer.keys.add(key, weight: stride, details: FrequentItems(capacity: Self.usersPerKey)) { users in
                    users.add(identity, weight: stride, details: user) { $0 = user }
                }
            }
            adapt(&state.batch, adding: min(keys.count, Self.keysPerCommand), at: now)
            kept = state
        }
    }

    /// Draws a request of HTTP, and notes it if it is a sample.
    package func draw(_ request: CacheRequest, by accessContext: AccessContext) {
        guard case let stride = stride, stride > 0, Int.random(in: 0..<stride) == 0,
            case let keys = request.firstKeys(Self.keysPerCommand).first, !keys.isEmpty
        else { return }
        let user = KeyUser(id: nil, address: accessContext.address.text, name: "", principal: accessContext.login.name)
        note(keys, by: user, stride: stride, at: .now())
    }

    private func adapt(_ batch: inout (began: NIODeadline, samples: Int), adding samples: Int, at now: NIODeadline) {
        batch.samples += samples
        let seconds = Int((now - batch.began).nanoseconds / 1_000_000_000)
        guard seconds > 0 || batch.samples >= Self.samplesPerSecond else { return }
        let fitting = seconds == 0 ? 2 * stride : 2 * stride * batch.samples / (seconds * Self.samplesPerSecond)
        chosenStride.store(1 << (Int.bitWidth - 1 - max(1, fitting).leadingZeroBitCount), ordering: .relaxed)
        batch = (now, 0)
    }

    /// Begins to sample, or goes on for longer.
    func look(at now: NIODeadline) -> KeySample {
        let windows = state.withLock { kept in
            var state = kept.take() ?? State(wantedUntil: now, newer: Window(began: now), batch: (now, 0))
            if stride == 0 { chosenStride.store(1, ordering: .relaxed) }
            state.wantedUntil = now + Self.patience
            state.turn(at: now)
            kept = state
            return [state.older, state.newer].compactMap { $0 }
        }
        var rows: [CacheKey: KeySample.Row] = [:]
        for (key, item) in windows.flatMap(\.keys.items) {
            rows[key, default: KeySample.Row(key: key)].add(item.count, by: item.details)
        }
        // A key that was drawn once or twice is no hotter than those that were not.
        let least = stride > 1 ? 3 * stride : 1
        return KeySample(
            milliseconds: Int((now - windows[0].began).nanoseconds / 1_000_000),
            requests: windows.reduce(0) { $0 + $1.requests },
            rows: Array(
                rows.values.filter { $0.requests >= least }.sorted { $0.requests > $1.requests }.prefix(
                    LargestKeys.limit
                )
            )
        )
    }
}

extension KeySample.Row {
    fileprivate mutating func add(_ count: Int, by frequent: FrequentItems<String, KeyUser>) {
        requests += count
        for (identity, item) in frequent.items {
            var user = item.details
            user.requests = item.count + (users.first { $0.identity == identity }?.requests ?? 0)
            users = users.filter { $0.identity != identity } + [user]
        }
    }
}

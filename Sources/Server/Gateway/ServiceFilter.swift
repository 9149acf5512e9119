// SPDX-License-Identifier: Apache-2.0

/// This is a choice among the three services. Its bits travel in the peer handshake, so they never change.
package struct ServiceSet: OptionSet, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    static let locks = Self(rawValue: 1)
    static let queues = Self(rawValue: 2)
    static let cache = Self(rawValue: 4)
    package static let all: Self = [.locks, .queues, .cache]
    static let named: KeyValuePairs<String, Self> = ["locks": .locks, "queues": .queues, "cache": .cache]

    package init(names: [String]) { self.init(Self.named.filter { names.contains($0.key) }.map(\.value)) }

    /// The set is empty for what every node answers.
    init(family: CommandFamily) {
        switch family {
        case .session, .lock, .semaphore, .election: self = .locks
        case .queue: self = .queues
        case .cache: self = .cache
        case .connection, .cluster: self = []
        }
    }

    package var names: [String] { Self.named.filter { contains($0.value) }.map(\.key) }
}

/// The filter applies the setting `serve` to a front end.
package struct ServiceFilter: Sendable {
    private static let maxNodesInText = 8

    let served: ServiceSet
    private let members: @Sendable () -> [MemberStatus]

    package init(served: ServiceSet = .all, members: @escaping @Sendable () -> [MemberStatus] = { [] }) {
        (self.served, self.members) = (served, members)
    }

    /// Returns nil if the node takes the requests of this service.
    func refusal(_ service: ServiceSet) -> Problem? {
        if served.contains(service) { return nil }
        let serving = members().filter { $0.served?.contains(service) == true }
        let nodes = serving.filter(\.isConnected) + serving.filter { !$0.isConnected }
        func text(_ address: (MemberStatus) -> String?) -> String {
            let start = "this node does not serve \(service == .cache ? "the cache" : service.names.joined())"
            guard !nodes.isEmpty else { return "\(start), and it has met no node that does; see the setting 'serve'" }
            let list = nodes.prefix(Self.maxNodesInText).map {
                "\($0.name) (\(address($0) ?? "no address")\($0.isConnected ? "" : ", not connected"))"
            }
            return "\(start); ask \(list.joined(separator: " or "))"
        }
        return Problem(
            .notServed,
            text(\.httpAddress),
            members: [.init("nodes", nodes.json)],
            inRedis: text(\.clientAddress)
        )
    }
}

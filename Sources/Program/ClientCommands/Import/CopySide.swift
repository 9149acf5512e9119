// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineClient

/// The servers at one end of a copy. An import reads a Redis and writes the cluster, and an export does the opposite.
protocol CopySide: Sendable {
    /// What a sentence calls it.
    var name: String { get }
    /// The server that is asked first.
    var endpoint: Endpoint { get }
    /// The master to use if that server is a Sentinel of several.
    var masterName: String? { get }

    /// - Parameter attempt: The number of attempts that have failed just before.
    func connect(to endpoint: Endpoint, attempt: Int) async throws -> ImportLink
    func info(of endpoint: Endpoint) async throws -> RedisInfo
}

/// The cluster, all of whose nodes serve all keys. It remembers the node that was last reached, so that a dead one
/// delays a copy only once.
final class ClusterAccess: CopySide {
    let name = "Syncline"
    let masterName: String? = nil
    private let all: [Endpoint]
    private let reached = Atomic(0)

    init(nodes: [Endpoint]) { all = nodes }

    var endpoint: Endpoint { all[0] }

    func connect(to _: Endpoint, attempt: Int) async throws -> ImportLink {
        let place = attempt == 0 ? reached.load(ordering: .relaxed) : attempt % all.count
        let link = try await ImportLink(to: all[place])
        if let token = try await all[place].access?.token(within: .seconds(5)) { try await link.logIn(with: [token]) }
        reached.store(place, ordering: .relaxed)
        return link
    }

    /// A node may leave out its role unless a section is named.
    func info(of _: Endpoint) async throws -> RedisInfo {
        let info = try await links(database: 0).withLink { try await $0.info("default") }
        guard info.identity != nil else {
            throw ImportRefusal(reason: "NOPERM the token needs the grant read node:*, to see how many keys there are")
        }
        return info
    }

    func links(database: Int) -> LinkPool {
        LinkPool(name: name, database: database) { try await self.connect(to: self.endpoint, attempt: $0) }
    }
}

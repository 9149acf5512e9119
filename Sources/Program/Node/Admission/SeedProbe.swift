// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineFormats
import SynclinePlacementCore
import SynclineSettings
import SynclineTransport
import SynclineWire

/// Says what was found at one address.
struct ProbeResult: Sendable {
    enum Finding: Sendable {
        case nobody(reason: String)
        case empty(EmptyNode)
        case member(MemberInfo)
    }

    let target: PeerCaller.Target
    var finding: Finding

    var address: String { HostPort.text(target.host, target.port) }
    var card: MemberInfo? { if case .member(let card) = finding { card } else { nil } }

    var answer: SeedAnswer {
        switch finding {
        case .nobody: .silent
        case .empty(let node): .empty(node)
        case .member(let card): .member(clusterID: card.clusterID, restoreID: card.restoreID)
        }
    }

    /// The reason why nobody has answered, or nil if somebody has.
    var silence: String? {
        guard case .nobody(let reason) = finding else { return nil }
        return "\(target.name ?? address): \(reason)"
    }
}

/// Asks many addresses at once.
struct SeedProbe: Sendable {
    private static let maxCallsAtOnce = 32

    let caller: PeerCaller
    let settings: Settings

    /// The other nodes that `peers` names.
    var peers: [PeerCaller.Target] {
        settings.peers.filter { $0.name != settings.nodeID }.map { ($0.host, $0.port, $0.name) }
    }

    /// Returns every address of the names. A name that has none comes back as a probe result that found nobody.
    func resolve(_ names: [HostPort]) async -> (targets: [PeerCaller.Target], unknown: [ProbeResult]) {
        let results = await Self.each(names) { await HostLookup.addresses(of: $0.host, listeningOn: settings.host) }
        var (targets, unknown) = ([PeerCaller.Target](), [ProbeResult]())
        var seen = Set<HostPort>()
        for (name, result) in zip(names, results) {
            switch result {
            case .success(let hosts):
                targets += hosts.filter { seen.insert(HostPort(host: $0, port: name.port)).inserted }
                    .map { ($0, name.port, nil) }
            case .failure(let failure):
                unknown.append(
                    ProbeResult(target: (name.host, name.port, nil), finding: .nobody(reason: failure.reason))
                )
            }
        }
        return (targets, unknown)
    }

    func who(_ targets: [PeerCaller.Target], mapVersion: UInt64 = 0) async -> [ProbeResult] {
        await Self.each(targets) { target in
            do {
                return ProbeResult(target: target, finding: try await who(target, mapVersion))
            } catch {
                return ProbeResult(target: target, finding: .nobody(reason: "\(error)"))
            }
        }
    }

    /// Returns the replies of those that have answered.
    func send(_ request: BootstrapRequest, to targets: [PeerCaller.Target]) async -> [BootstrapReply] {
        await Self.each(targets) { target -> BootstrapReply? in
            guard case .founding(let reply) = try? await caller.ask(.found(request), at: target) else {
                return nil
            }
            return reply
        }.compactMap { $0 }
    }

    private func who(_ target: PeerCaller.Target, _ mapVersion: UInt64) async throws -> ProbeResult.Finding {
        if let finding = try await inquire(target, mapVersion) { return finding }
        // A node that requires TLS hangs up at a discovery request, and says why only to a hello.
        switch try await caller.greet(at: target) {
        case .refused(.wrongCluster), .refused(.restored), .accepted: break
        case .refused(let refusal): throw LinkFailure.refusedByPeer(refusal)
        }
        // The node may just have been restarting. Otherwise it is from the first release, which knew no seeds.
        return try await inquire(target, mapVersion)
            ?? .nobody(reason: "it hangs up. \(HandshakeRefusal.upgradeAdvice)")
    }

    /// Returns nil if the other side hangs up.
    private func inquire(_ target: PeerCaller.Target, _ mapVersion: UInt64) async throws -> ProbeResult.Finding? {
        do {
            return switch try await caller.ask(.who(mapVersion: mapVersion), at: target) {
            case .empty(let node): .empty(node)
            case .member(let card): .member(card)
            case .declined(let reason): .nobody(reason: reason)
            case .founding, .cluster: .nobody(reason: "it has answered another question")
            }
        } catch LinkFailure.closedByPeer, LinkFailure.socket {
            return nil
        }
    }

    /// The results are in the order of the items.
    private static func each<Item: Sendable, Result: Sendable>(
        _ items: [Item],
        _ work: @escaping @Sendable (Item) async -> Result
    ) async -> [Result] {
        await withTaskGroup(of: (Int, Result).self) { group in
            var results: [(Int, Result)] = []
            for (place, item) in items.enumerated() {
                if place >= maxCallsAtOnce, let result = await group.next() { results.append(result) }
                group.addTask { (place, await work(item)) }
            }
            for await result in group { results.append(result) }
            return results.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

/// The book has the endpoints that the client was given, and those that it has learned from the nodes.
///
/// A learned address is used only after it has answered for the same cluster. Behind a NAT, or with a certificate for
/// other names, that never happens, and no request has waited for it.
struct AddressBook: Sendable {
    /// More addresses would add little safety, and every client would connect to every node of a large cluster.
    static let learnedPerService = 4
    static let maxTrials = 3

    private let given: [Endpoint]
    private let trialPause: Duration
    private var cluster: String?
    private var learned: [Endpoint] = []
    private var onTrial: Set<Endpoint> = []
    private var failures: [Endpoint: (count: Int, last: ContinuousClock.Instant)] = [:]

    init(_ given: [Endpoint], trialPause: Duration) { (self.given, self.trialPause) = (given, trialPause) }

    var endpoints: [Endpoint] { given + learned }

    /// An address that was learned may have gone to a node of another cluster since.
    func trusts(_ list: NodeList?, at endpoint: Endpoint) -> Bool {
        given.contains(endpoint) || (cluster != nil && list?.cluster == cluster)
    }

    /// Forgets the addresses that are no longer listed, and returns those to try. Call `judge` for each of them.
    mutating func note(_ list: NodeList, from source: Endpoint, now: ContinuousClock.Instant) -> [Endpoint] {
        guard list.cluster != nil, trusts(list, at: source) else { return [] }
        if cluster != list.cluster { (cluster, learned, failures) = (list.cluster, [], [:]) }
        // Another machine's loopback address would lead to this machine.
        let nodes = list.nodes.filter { source.isLoopback || !$0.endpoint.isLoopback }
        let listed = Set(nodes.map(\.endpoint))
        learned.removeAll { !listed.contains($0) }
        failures = failures.filter { listed.contains($0.key) }
        func isCovered(_ service: Service) -> Bool {
            let known = nodes.filter { learned.contains($0.endpoint) || onTrial.contains($0.endpoint) }
            return known.count { $0.isConnected && $0.services.contains(service) } >= Self.learnedPerService
        }
        var trials: [Endpoint] = []
        for node in nodes.shuffled() where node.isConnected && isDue(node.endpoint, now) {
            guard !node.services.allSatisfy(isCovered) else { continue }
            onTrial.insert(node.endpoint)
            trials.append(node.endpoint.with(source.access))
        }
        return trials
    }

    /// Ends a trial. The list is nil if the address did not answer.
    mutating func judge(_ endpoint: Endpoint, _ list: NodeList?, now: ContinuousClock.Instant) {
        onTrial.remove(endpoint)
        if trusts(list, at: endpoint) {
            learned.append(endpoint)
        } else {
            failures[endpoint] = ((failures[endpoint]?.count ?? 0) + 1, now)
        }
    }

    private func isDue(_ endpoint: Endpoint, _ now: ContinuousClock.Instant) -> Bool {
        guard !given.contains(endpoint), !learned.contains(endpoint), !onTrial.contains(endpoint) else { return false }
        return failures[endpoint].map { $0.count < Self.maxTrials && now >= $0.last + trialPause } ?? true
    }
}

extension Endpoint {
    fileprivate var isLoopback: Bool { host.hasPrefix("127.") || ["localhost", "::1", "0.0.0.0", "::"].contains(host) }
}

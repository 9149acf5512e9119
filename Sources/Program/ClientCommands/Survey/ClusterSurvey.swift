// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport

/// A survey asks every node directly, so it needs no quorum and shows where the nodes disagree.
struct ClusterSurvey: Sendable {
    /// The nodes that answered, in the order of their names.
    private(set) var samples: [NodeSample] = []
    private(set) var failures: [(address: Endpoint, error: HTTPError)] = []

    /// Asks the given addresses, and then the remaining members at the addresses that they have announced.
    init(_ addresses: [Endpoint], timeout: Duration) async {
        var asked: Set<String> = []
        await ask(addresses.filter { asked.insert("\($0)").inserted }, timeout)
        let others = members.filter { self[$0.name] == nil }.compactMap { addresses.member(at: $0.httpAddress) }
        await ask(others.filter { asked.insert("\($0)").inserted }, timeout)
        // A given address may be a balancer, behind which the others run.
        for member in members where member.isConnected && self[member.name] == nil {
            guard let sample = try? await NodeSample(samples[0].address, node: member.name, timeout: timeout),
                sample.name == member.name
            else { break }
            samples.append(sample)
            failures.removeAll { "\($0.address)" == member.httpAddress }
        }
        samples.sort { $0.name < $1.name }
    }

    private mutating func ask(_ addresses: [Endpoint], _ timeout: Duration) async {
        let results = await addresses.concurrentMap { address -> Result<NodeSample, HTTPError> in
            do throws(HTTPError) {
                return .success(try await NodeSample(address, timeout: timeout))
            } catch {
                return .failure(error)
            }
        }
        for (address, result) in zip(addresses, results) {
            switch result {
            case .failure(let error): failures.append((address, error))
            case .success(let sample) where sample.status.cluster != (samples.first ?? sample).status.cluster:
                let message = "the node there belongs to another cluster, \(sample.status.cluster)"
                failures.append((address, HTTPError(message: message)))
            case .success(let sample): if self[sample.name] == nil { samples.append(sample) }
            }
        }
    }

    subscript(name: String) -> NodeSample? { samples.first { $0.name == name } }

    /// The node with the newest map.
    var newest: NodeSample? { samples.max { $0.status.mapVersion < $1.status.mapVersion } }

    /// Each member is described by a node that is linked to it, or else by one that has met it.
    var members: [ClusterView.Member] {
        (newest?.status.nodes ?? []).map { member in
            let views = samples.compactMap { $0.member(member.name) }
            var view =
                views.first { $0.isConnected && $0.serve != nil } ?? views.first(where: \.isConnected)
                ?? views.first { $0.httpAddress != nil } ?? member
            (view.membership, view.copies) = (member.membership, member.copies)
            return view
        }
    }

    /// The pairs of running members of which at least one has no link to the other.
    var brokenLinks: [[ClusterView.Member]] {
        let running = members.filter(\.isConnected)
        return running.flatMap { one in
            running.filter { other in
                one.name < other.name
                    && (self[one.name]?.isLinked(to: other.name) == false
                        || self[other.name]?.isLinked(to: one.name) == false)
            }.map { [one, $0] }
        }
    }

    /// The reason why no node answered, or nil if one did. A refused token says more than a node that is down.
    var outage: HTTPError? {
        samples.isEmpty ? (failures.first(where: \.error.isDenial) ?? failures.first)?.error : nil
    }
}

/// The commands that survey a cluster share these options.
struct SurveyOptions: ParsableArguments {
    @Option(name: .customLong("timeout"), help: .time("The time to wait for each answer of a node."))
    var patience = TimeSpan(.seconds(3))

    @Flag(help: "A short form of --output json.")
    var json = false

    @OptionGroup var http: HTTPOptions
    @OptionGroup var connection: ConnectionOptions

    var timeout: Duration { patience.duration ?? .zero }
    var isJSON: Bool { json || connection.output == .json }

    func validate() throws {
        guard timeout > .zero else { throw ValidationError("--timeout must be a time above 0, such as 3s") }
    }

    func addresses() throws -> [Endpoint] { try http.addresses(connection) }
}

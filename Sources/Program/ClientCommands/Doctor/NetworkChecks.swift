// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOPosix
import SynclineClient
import SynclineCommandSupport
import SynclinePorts

/// The checks of who can reach whom.
struct NetworkChecks: Sendable {
    private static let slowMilliseconds: UInt64 = 100

    let survey: ClusterSurvey
    let timeout: Duration

    func nodes() async -> [Finding] {
        let silent = survey.members.filter { survey[$0.name] == nil }
        var findings = await silent.concurrentMap { await explain($0) }
        for (address, error) in survey.failures where !silent.contains(where: { $0.httpAddress == "\(address)" }) {
            let remedy =
                Self.remedy(error)
                ?? "Check that the node runs and read its log, or name the nodes' HTTP addresses with --http."
            let message = "The address \(address) gave no status: \(error.cause ?? error.message)."
            findings.append(
                Finding.Check.nodes.found(survey.outage == nil ? .warning : .failure, [], message, remedy: remedy)
            )
        }
        return findings.or(Finding.Check.nodes.ok("Every node answers: \(survey.samples.map(\.name).listed)."))
    }

    private func explain(_ member: ClusterView.Member) async -> Finding {
        let (check, name) = (Finding.Check.nodes, member.name)
        let failure = survey.failures.first { "\($0.address)" == member.httpAddress }
        let reason = failure.map { "\($0.address): \($0.error.cause ?? $0.error.message)" } ?? "its address is unknown"
        let known = failure.flatMap { Self.remedy($0.error) }
        guard !member.isConnected else {
            return check.found(
                .warning,
                [name],
                "\(name) is linked to its peers, but it could not be checked from here (\(reason)).",
                remedy: known ?? "Name an address of each node with --http, or run this command in the nodes' network."
            )
        }
        let message = "\(name) gives no status (\(reason)), and no node that does is linked to it."
        let remedy =
            await accepts(member.address)
            ? "Its peer port is open, so the process may be frozen or refused by its peers. Read its log."
            : "Start the node. If it runs, read its log and check the network to \(member.address). "
                + "If it is gone for good, \(isReplaceable ? "" : "add a node and ")"
                + "run 'syncline cluster remove \(name)'."
        return check.found(.failure, [name], message, remedy: known ?? remedy)
    }

    /// Whether enough nodes run to hold all replicas, without which none can be removed.
    private var isReplaceable: Bool {
        survey.members.count(where: \.isConnected) >= survey.newest?.status.settings.replicas ?? 0
    }

    /// Returns nil unless something at the address has answered.
    private static func remedy(_ error: HTTPError) -> String? {
        if error.isDenial || error.isTLSFailure { return "To be let in, \(error.remedy)." }
        if error.isUnreadable {
            return "If the node runs a release before 0.14.0, stop all nodes and start this version on each."
        }
        guard !error.isUnreachable else { return nil }
        return "Check the address and the node's log. Until a node has found a quorum, only the admin token works."
    }

    func ports() async -> [Finding] {
        let check = Finding.Check.ports
        let findings = await survey.samples.concurrentMap { node -> Finding? in
            let (own, name) = (node.member(node.name), node.name)
            // A node that advertises another host to its clients has its port mapped there.
            guard let http = [node.address].member(at: own?.httpAddress), http.port == node.address.port,
                let client = [node.address].member(at: own?.clientAddress), client.host == http.host,
                case let port = client.port
            else {
                return check.found(.skipped, [name], "The ports of \(name) are mapped, so its client port is unknown.")
            }
            let endpoint = Endpoint(host: node.address.host, port: port).with(node.address.access)
            guard let error = await endpoint.probe(timeout: timeout) else { return nil }
            return check.found(
                .failure,
                [name],
                "The client port of \(name) cannot be used: \(error.message).",
                remedy: "Open port \(port) in the firewall, or raise max-clients if the node has too many."
            )
        }
        return findings.compactMap { $0 }.or(check.ok("The nodes that answer take clients on both ports."))
    }

    func links() async -> [Finding] {
        let (check, broken) = (Finding.Check.links, survey.brokenLinks)
        let suspects = Set(broken.joined().map(\.address)).sorted()
        let closed: [String?] = await suspects.concurrentMap { await accepts($0) ? nil : $0 }
        let missing = broken.map { pair in
            let (names, addresses) = (pair.map(\.name), pair.map(\.address))
            let remedy =
                addresses.first { closed.contains($0) }
                .map { "This machine cannot connect to \($0) either. Check peers, peer-port and the firewall." }
                ?? "Look for a refusal in both logs, and let \(addresses.listed) reach each other in both directions."
            return check.found(.failure, names, "\(names.listed) both run, but they have no link.", remedy: remedy)
        }
        return (missing + slowLinks).or(check.ok("No link between running nodes is missing or slow."))
    }

    private var slowLinks: [Finding] {
        let names = survey.members.map(\.name)
        func roundTrip(from one: String, to other: String) -> UInt64 {
            survey[one]?.member(other)?.roundTripMilliseconds ?? 0
        }
        return names.flatMap { one in
            names.filter { one < $0 }.compactMap { other in
                let milliseconds = max(roundTrip(from: one, to: other), roundTrip(from: other, to: one))
                guard milliseconds > Self.slowMilliseconds else { return nil }
                return Finding.Check.links.found(
                    .warning,
                    [one, other],
                    "A round trip between \(one) and \(other) takes \(milliseconds) ms.",
                    remedy: "Check the network between them and their processor load. Writes may wait for this link."
                )
            }
        }
    }

    func services() -> [Finding] {
        let (check, running) = (Finding.Check.services, survey.members.filter(\.isConnected))
        return ServiceSet.all.names.compactMap { service -> Finding? in
            let names = running.filter { $0.serve?.contains(service) != false }.map(\.name)
            guard names.count < min(2, running.count) else { return nil }
            return check.found(
                names.isEmpty ? .failure : .warning,
                names,
                "\(names.isEmpty ? "No running node" : "Only " + names.listed) serves '\(service)'.",
                remedy: "Start the nodes that serve it, or add it to the setting serve of another node."
            )
        }.or(check.ok("Locks, queues and the cache are served."))
    }

    /// A peer port speaks only with peers, so this just opens a connection.
    private func accepts(_ address: String) async -> Bool {
        guard let endpoint = Endpoint(address) else { return false }
        let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(
            TimeAmount(timeout)
        )
        let channel = try? await bootstrap.connect(host: endpoint.host, port: endpoint.port).get()
        channel?.close(promise: nil)
        return channel != nil
    }
}

// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import SynclineFormats
import SynclinePlacementCore
import SynclinePorts
import SynclineSettings
import SynclineStorage
import SynclineTransport
import SynclineWire

/// Takes an empty directory into the cluster of its seeds, or bootstraps one with them.
struct Joiner {
    /// The name of a wiped node is free after ten seconds of silence, which a new leader counts from zero.
    private static let namePatience = Duration.seconds(30)
    /// The time that the first founder by name has to itself, so that proposers seldom get in each other's way.
    private static let headStart = Duration.seconds(1)

    private let settings: Settings
    private let survey: SeedProbe
    private let directory: EmptyDirectory
    private let log: Logger
    private var notice: WaitingNotice
    private(set) var own: EmptyNode
    private var couldFoundSince: ContinuousClock.Instant?
    private var nameTakenSince: ContinuousClock.Instant?
    private var rival = BootstrapBallot.vacant

    init(_ admission: Admission, _ directory: EmptyDirectory, notice: WaitingNotice, mayFound: Bool) {
        let settings = admission.settings
        (self.settings, survey, log) = (settings, admission.survey, admission.log)
        (self.directory, self.notice) = (directory, notice)
        let quorum = mayFound && directory.former == nil && !settings.acceptDataLoss ? settings.bootstrapExpect : nil
        var terms = BootstrapTerms(quorum: quorum ?? 0, shards: settings.shards, replicas: settings.replicas)
        (terms.virtualNodes, terms.quotas) = (settings.virtualNodes, settings.quotas)
        own = EmptyNode(
            name: settings.nodeID,
            ticket: directory.acceptor.ticket,
            registration: settings.registration(at: settings.address(towards: [])),
            terms: terms
        )
    }

    /// Asks round after round, because names resolve late and nodes come and go, until a map has this directory.
    mutating func run(listener: BootstrapListener?) async throws -> FirstIdentity {
        let names = settings.seeds + (directory.former?.addresses ?? []).compactMap { HostPort($0) }
        var pause = Duration.milliseconds(20)
        while true {
            if let plan = directory.acceptor.chosen, let founder = plan.founders.first(where: isOwn) {
                log.notice(
                    "this node has founded a cluster",
                    metadata: ["founders": "\(plan.founders.map(\.name).joined(separator: ","))"]
                )
                return try FirstIdentity(plan, as: founder.id)
            }
            let (targets, unknown) = await survey.resolve(names)
            own.node.registration = settings.registration(at: settings.address(towards: targets.map(\.host)))
            listener?.introduce(own)
            let probeResults = await survey.who(targets + survey.peers).map(ignoringStrangers) + unknown
            if let admitted = try await step(probeResults) { return admitted }
            try await Task.sleep(for: pause * Double.random(in: 0.5...1))
            pause = min(pause * 1.5, .milliseconds(400))
        }
    }

    private func isOwn(_ node: ClusterNode) -> Bool { node.ticket == own.node.ticket }

    private func ignoringStrangers(_ probeResult: ProbeResult) -> ProbeResult {
        guard let wanted = directory.former?.clusterID ?? settings.clusterID,
            case .member(let found, _) = probeResult.answer, found != wanted
        else { return probeResult }
        let reason = "it belongs to another cluster than this directory; to join that one, empty the directory"
        return ProbeResult(target: probeResult.target, finding: .nobody(reason: reason))
    }

    private mutating func step(_ probeResults: [ProbeResult]) async throws -> FirstIdentity? {
        let step = AdmissionStep(own: own, answers: probeResults.map(\.answer))
        let silences = probeResults.compactMap(\.silence)
        if step == .join || step == .wait(.severalClusters) {
            // Who has seen a cluster must not bootstrap another when its members fall silent.
            own.terms.quorum = 0
        }
        switch (step, directory.acceptor.chosen) {
        case (.join, _): return try await join(probeResults)
        case (.found, let plan?), (.wait(.silence), let plan?):
            guard !plan.founders.contains(where: isOwn) else { break }
            let names = plan.founders.map(\.name).joined(separator: ", ")
            let what = "the founders \(names) to start; if their directories were emptied, empty this one too"
            try notice.waits(for: what, details: silences)
        case (.wait(let obstacle), _):
            couldFoundSince = nil
            try notice.waits(for: obstacle.text(own: own, probeResults), details: silences)
        case (.found(let founders, let isFirst), nil):
            let since = couldFoundSince ?? .now
            couldFoundSince = since
            try notice.waits(for: "\(founders.map(\.name).joined(separator: ", ")) to agree on a cluster")
            if isFirst || since.duration(to: .now) > Self.headStart {
                try await propose(founders, to: probeResults.map(\.target))
            }
        }
        return nil
    }

    /// Makes one attempt. If it succeeds, this directory's acceptor knows the bootstrap plan.
    private mutating func propose(_ founders: [ClusterNode], to targets: [PeerCaller.Target]) async throws {
        let id = ClusterID.make { UInt8.random(in: .min ... .max) }
        var proposer = BootstrapProposer(
            ballot: directory.acceptor.nextBallot(above: rival),
            plan: BootstrapPlan(clusterID: id, founders: founders, terms: own.terms)
        )
        var next: BootstrapRequest? = proposer.request
        while let request = next.take() {
            // The own acceptor comes first, so that this ballot is never used again.
            let ownReply = try directory.receive(request)
            for reply in await [ownReply] + survey.send(request, to: targets) { next = proposer.receive(reply) ?? next }
        }
        rival = proposer.highest
    }

    /// The cluster's answer to `join` is only the means: the node is in as soon as any member's map has its ticket.
    /// So a founder that comes late, or a node that has crashed while it joined, needs no quorum.
    private mutating func join(_ probeResults: [ProbeResult]) async throws -> FirstIdentity? {
        let members = probeResults.filter { $0.card?.map != nil }
        guard let card = members.compactMap(\.card).max(by: { $0.map?.version ?? 0 < $1.map?.version ?? 0 }),
            let map = card.map, let asked = members.randomElement()
        else {
            try notice.waits(for: "its cluster to form, which needs all nodes of its peers at the same time")
            return nil
        }
        _ = try settings.adopting(shards: map.shards.count, quotas: card.configuration.quotas)
        let namesake = map.node(named: settings.nodeID)
        let known = map.nodes.first(where: isOwn)
        if let known, known.name != settings.nodeID {
            throw NodeStartError.notAdmitted("this directory has joined as \(known.name); start it with that name")
        }
        // A node that answers itself has not lost its disk, so waiting would not free its name.
        if known == nil, let twin = members.first(where: { $0.card?.node == namesake?.id }) {
            throw NodeStartError.notAdmitted(
                "\(settings.nodeID) is at \(twin.address) and answers; give this node another name"
            )
        }
        if let node = known ?? (settings.acceptDataLoss ? namesake : nil) {
            log.notice("this node has joined a cluster", metadata: ["through": "\(asked.address)"])
            return FirstIdentity(card, map, as: node.id)
        }
        try await apply(to: asked, clusterID: card.clusterID)
        return nil
    }

    private mutating func apply(to member: ProbeResult, clusterID: [UInt8]) async throws {
        let discovery = DiscoveryRequest.join(clusterID: clusterID, ticket: own.node.ticket, own.node.registration)
        let answer: DiscoveryAnswer
        do {
            answer = try await survey.caller.ask(discovery, at: member.target, within: .seconds(4))
        } catch {
            answer = .declined("\(error)")
        }
        switch answer {
        case .cluster(.refused(.answers, let reason)):
            let since = nameTakenSince ?? .now
            nameTakenSince = since
            guard since.duration(to: .now) < Self.namePatience else { throw NodeStartError.notAdmitted(reason) }
            try notice.waits(for: "its name to become free", details: [reason])
        case .cluster(.refused(.upgradeFirst, let reason)), .declined(let reason):
            try notice.waits(for: "its cluster to take it in", details: ["\(member.address): \(reason)"])
        case .cluster(.refused(_, let reason)): throw NodeStartError.notAdmitted(reason)
        case .cluster(.joined), .cluster(.done), .empty, .member, .founding:
            try notice.waits(for: "its cluster to take it in")
        }
    }
}

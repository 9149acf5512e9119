// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
import Testing

private func empty(_ number: UInt8, quorum: Int = 2, name: String? = nil) -> EmptyNode {
    EmptyNode(
        name: name ?? "node-\(number)",
        ticket: [UInt8](repeating: number, count: ClusterNode.ticketBytes),
        terms: BootstrapTerms(quorum: quorum, shards: 4, replicas: 3)
    )
}

private func plan(_ number: UInt8) -> BootstrapPlan {
    let id = [UInt8](repeating: number, count: BootstrapPlan.clusterIDBytes)
    return BootstrapPlan(clusterID: id, founders: [empty(2).node, empty(1).node], terms: empty(1).terms)
}

private func stored<Value: ByteCodable>(_ value: Value) throws -> Value {
    var writer = ByteWriter()
    writer.put(value)
    var reader = ByteReader(writer.bytes)
    return try reader.read()
}

@Suite struct BootstrapTests {
    private var acceptors = (0...2).map { BootstrapAcceptor(ticket: empty($0).node.ticket) }

    private func proposer(_ number: Int, above rival: BootstrapBallot = .vacant) -> BootstrapProposer {
        BootstrapProposer(ballot: acceptors[number].nextBallot(above: rival), plan: plan(UInt8(number)))
    }

    /// Sends the present request to these acceptors, each of which restarts afterwards.
    private mutating func ask(_ numbers: Int..., by proposer: inout BootstrapProposer) throws {
        let request = try stored(proposer.request)
        for number in numbers {
            _ = proposer.receive(acceptors[number].receive(request))
            acceptors[number] = try stored(acceptors[number])
        }
    }

    @Test mutating func aCharterIsChosenOnceAQuorumHasPromisedAndAccepted() throws {
        var first = proposer(0)
        try ask(0, 1, by: &first)
        try ask(0, by: &first)
        #expect(first.request == .accept(first.highest, plan(0)))
        try ask(2, by: &first)
        #expect(first.request == .chosen(plan(0)))
    }

    @Test mutating func aDirectoryThatAnswersTwiceCountsOnce() throws {
        var first = proposer(0)
        try ask(0, 0, by: &first)
        #expect(first.request == .prepare(first.highest))
    }

    @Test mutating func aLatePromiseIsNoAcceptance() throws {
        var first = proposer(0)
        let late = acceptors[2].receive(first.request)
        try ask(0, 1, by: &first)
        try ask(0, by: &first)
        #expect(first.receive(late) == nil)
    }

    @Test mutating func ofTwoFoundersAtOnceTheLowerBallotIsRefused() throws {
        var (first, second) = (proposer(0), proposer(2))
        try ask(0, 1, by: &first)
        try ask(2, 1, by: &second)
        try ask(0, 1, 2, by: &first)
        #expect(first.request != .chosen(plan(0)))
        #expect(proposer(0, above: first.highest).highest > second.highest)
        try ask(1, 2, by: &second)
        #expect(second.request == .chosen(plan(2)))
    }

    @Test(arguments: [false, true])
    mutating func aLaterFounderProposesTheCharterOfTheHighestBallot(isHighestFirst: Bool) throws {
        var (first, second) = (proposer(0), proposer(1))
        try ask(0, 1, by: &first)
        try ask(0, by: &first)
        try ask(1, 2, by: &second)
        try ask(1, by: &second)
        var third = proposer(2)
        try ask(isHighestFirst ? 1 : 0, isHighestFirst ? 0 : 1, by: &third)
        #expect(third.request == .accept(third.highest, plan(1)))
    }

    @Test mutating func whoKnowsTheChosenCharterTellsItToEveryProposer() throws {
        _ = acceptors[1].receive(.chosen(plan(0)))
        var late = proposer(2)
        try ask(1, by: &late)
        #expect(late.request == .chosen(plan(0)))
        #expect(acceptors[1].receive(.accept(late.highest, plan(2))).chosen == plan(0))
    }

    @Test func theFirstMapHasLevelTwoAndKeepsTheWantedCopies() throws {
        let map = try stored(plan(0).map())
        #expect(map.isFormed && map.replicas == 3 && map.nodes == [empty(1).node, empty(2).node])
        #expect(map.placement.map(\.count) == [2, 2, 2, 2])
    }

    @Test func aCharterThatNoMapCanBeMadeOfIsNotRead() {
        var (noShards, shortID) = (plan(0), plan(0))
        (noShards.terms.shards, shortID.clusterID) = (0, [1])
        let lists = [[], [empty(1).node, empty(2, name: "node-1").node], [ClusterNode(name: "no-ticket")]]
        let others = lists.map { BootstrapPlan(clusterID: plan(0).clusterID, founders: $0, terms: empty(1).terms) }
        for bad in [noShards, shortID] + others { #expect(throws: DecodingError.self) { try stored(bad) } }
    }
}

@Suite struct AdmissionStepTests {
    private func step(_ answers: SeedAnswer..., own: EmptyNode = empty(1)) -> AdmissionStep {
        AdmissionStep(own: own, answers: answers)
    }

    @Test func oneMemberIsEnoughToJoin() {
        #expect(step(.empty(empty(2)), .silent, .member(clusterID: [1]), .member(clusterID: [1])) == .join)
    }

    @Test func membersOfTwoClustersAreNotJoined() {
        #expect(step(.member(clusterID: [1]), .member(clusterID: [2])) == .wait(.severalClusters))
        #expect(step(.member(clusterID: [1]), .member(clusterID: [1], restoreID: 7)) == .wait(.severalClusters))
    }

    @Test func enoughEmptyNodesFoundAndTheLowestNameBegins() {
        let founders = [empty(1).node, empty(2).node]
        #expect(step(.empty(empty(2))) == .found(founders, isFirst: true))
        #expect(step(.empty(empty(1)), .empty(empty(2)), own: empty(2)) == .found(founders, isFirst: false))
    }

    @Test func aSilentAddressHoldsTheFoundingUp() { #expect(step(.empty(empty(2)), .silent) == .wait(.silence)) }

    @Test func aNodeCountsOnceAtHoweverManyAddresses() {
        #expect(step(.empty(empty(1)), .empty(empty(1))) == .wait(.tooFew(count: 1)))
    }

    @Test func aNodeThatOnlyJoinsNeitherFoundsNorCounts() {
        #expect(step(.empty(empty(2, quorum: 0))) == .wait(.tooFew(count: 1)))
        #expect(step(.empty(empty(1)), .empty(empty(2)), own: empty(3, quorum: 0)) == .wait(.noMember))
    }

    @Test func twiceTheQuorumFoundsNothing() {
        #expect(step(.empty(empty(2)), .empty(empty(3)), .empty(empty(4)), .silent) == .wait(.tooMany(count: 5)))
    }

    @Test func foundersNeedNamesOfTheirOwnAndTheSameTerms() {
        #expect(step(.empty(empty(2, name: "node-1"))) == .wait(.sameName("node-1")))
        #expect(step(.empty(empty(2, quorum: 3))) == .wait(.otherTerms(empty(2, quorum: 3))))
    }
}

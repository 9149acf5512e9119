// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@Suite("Peer features")
struct PeerFeatureTests {
    @Test("the two questions differ only for an unknown peer")
    func unknownPeer() {
        let peers = [NodeID(1), NodeID(2), NodeID(3)]
        var versions = PeerVersions()
        versions[peers[0]] = 7
        versions[peers[1]] = 8
        #expect(peers.map { versions.supports(.zones, at: $0) } == [false, true, false])
        #expect(peers.map { versions.maySupport(.zones, at: $0) } == [false, true, true])
    }

    @Test("a node speaks a version that has its newest rules")
    func newestRules() { #expect(PeerFeature.rules(.newest).version <= PeerFeature.newestVersion) }
}

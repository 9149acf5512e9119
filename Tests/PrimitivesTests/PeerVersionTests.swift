// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@Suite("Peer versions")
struct PeerVersionTests {
    @Test("an unknown peer is taken for the previous release")
    func unknownPeer() {
        let peers = [NodeID(1), NodeID(2), NodeID(3)]
        var versions = PeerVersions()
        versions[peers[0]] = PeerVersion.previous
        versions[peers[1]] = PeerVersion.newest
        #expect(peers.map(versions.isUpgraded) == [false, true, false])
    }
}

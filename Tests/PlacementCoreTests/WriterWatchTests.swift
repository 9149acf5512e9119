// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclinePlacementCore

@Suite("The leader of all keys follows their writers")
struct WriterWatchTests {
    private var cluster: TestCluster
    /// The holders at the start, with the preferred leader first.
    private let names: [String]

    init() throws {
        var cluster = try TestCluster(shards: 1)
        cluster.run(6)
        names = cluster.map[.system].holders.compactMap(cluster.map.name)
        self.cluster = cluster
    }

    private var leader: String? { cluster.map.name(of: cluster.map[.system].holders[0]) }

    @Test("a node with three quarters of the writes is preferred after ten seconds, and stays so without any")
    mutating func follows() {
        cluster.writes = [names[0]: 10, names[1]: 15, names[2]: 75]
        cluster.run(9)
        #expect(leader == names[0])
        cluster.run(6)
        #expect(leader == names[2])
        cluster.writes = [:]
        cluster.run(100)
        #expect(leader == names[2] && cluster.map[.system].isSettled)
    }

    @Test("a smaller share or a trickle moves nothing", arguments: [(26, 74), (0, 3)] as [(UInt32, UInt32)])
    mutating func stays(own: UInt32, other: UInt32) {
        cluster.writes = [names[0]: own, names[1]: other]
        cluster.run(100)
        #expect(leader == names[0])
    }

    @Test("clients that take turns at two nodes do not move it, but those that stay away do")
    mutating func turns() {
        let version = cluster.map.version
        for turn in 0..<10 {
            cluster.writes = [names[turn % 2]: 100]
            cluster.run(30)
        }
        #expect(cluster.map.version == version)
        cluster.run(40)
        #expect(leader == names[1])
    }

    @Test("it follows the clients of a leader that has restarted without that wait")
    mutating func restart() {
        cluster.writes = [names[0]: 100]
        cluster.run(12)
        cluster.driver.lost(cluster.id(names[0]))
        cluster.writes = [names[1]: 100]
        cluster.run(15)
        #expect(leader == names[1])
    }

    @Test("a new driver leaves a leader that has followed its clients for a while")
    mutating func newDriver() {
        cluster.writes = [names[1]: 100]
        cluster.run(15)
        cluster.driver = PlacementDriver(now: cluster.now)
        cluster.writes = [names[2]: 100]
        cluster.run(30)
        #expect(leader == names[1])
        cluster.run(40)
        #expect(leader == names[2])
    }

    @Test("nothing follows while moves are off, nor to a node without a replica")
    mutating func limits() {
        cluster.ask(.configure([ClusterSetting(.moves, 0)]))
        cluster.writes = [names[1]: 100]
        cluster.run(30)
        #expect(leader == names[0])
        cluster.writes = ["node-3": 100]
        cluster.join("node-3")
        cluster.run(6)
        cluster.ask(.configure([ClusterSetting(.moves, 1)]))
        cluster.run(30)
        #expect(leader == names[0])
    }

    @Test("the leaders of spread keys stay spread")
    func spread() throws {
        var cluster = try TestCluster()
        cluster.run(6)
        let before = cluster.map
        cluster.writes = ["node-1": 100]
        cluster.run(100)
        #expect(cluster.map == before)
    }

    @Test("a report keeps its writes, and without any it has the flag that older nodes read")
    func bytes() throws {
        var report = MemberReport()
        var writer = ByteWriter()
        writer.put(report)
        #expect(writer.bytes.suffix(3) == [1, 0, 0])
        report.cacheWrites = 70_000
        writer.put(report)
        var reader = ByteReader(writer.bytes)
        #expect(try MemberReport(decoding: &reader) == .vacant && MemberReport(decoding: &reader) == report)
    }
}

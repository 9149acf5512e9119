// SPDX-License-Identifier: Apache-2.0
import Testing

extension RealProcesses {
    @Suite("Data on disk", .serialized)
    struct Storage {
        @Test("a torn tail is cut: garbage after the last record costs nothing that was acknowledged")
        func garbageTail() throws {
            try withCluster(nodes: 1) { cluster in
                let node = cluster.nodes[0]
                let held = try HeldLocks(node, count: 30)
                try node.kill()
                let newest = try #require(try DataFolder(node).segments().last)
                // A record may end in zeros of its own; the gap keeps clear of those.
                let garbage = (0..<53).map { UInt8(truncatingIfNeeded: $0 &* 37 &+ 11) }
                try newest.write(garbage, at: newest.used + 64)
                try cluster.startAll()
                try held.verify(on: [node])
                try held.verifyTokensRise(on: [node])
            }
        }

        @Test("a last record of which the end is missing: the node starts and is brought up to date by the others")
        func tornRecord() throws {
            try withCluster { cluster in
                // A power cut that tears a record leaves an inventory from before it.
                for node in cluster.nodes {
                    try require(["cp", node.dataDirectory + "/inventory", node.dataDirectory + "-inventory"])
                }
                let held = try HeldLocks(cluster.nodes[0], count: 30)
                let leader = try cluster.leader()
                let follower = try #require(cluster.others(than: leader).first)
                try cluster.waitUntilEqual()
                try follower.kill()
                try require(["mv", follower.dataDirectory + "-inventory", follower.dataDirectory + "/inventory"])
                let newest = try #require(try DataFolder(follower).segments().last)
                try newest.write([0, 0, 0, 0, 0], at: newest.used - 5)
                let load = LockLoad(cluster.others(than: follower))
                try load.progress(by: 50)
                try cluster.start(follower)
                try follower.waitUntilReady()
                try load.finish()
                try cluster.waitUntilEqual()
                try held.verify(on: [follower])
            }
        }

        @Test("damage in the middle of the log is reported, never cut: the node does not serve, the cluster goes on")
        func damagedMiddle() throws {
            try withCluster { cluster in
                let held = try HeldLocks(cluster.nodes[0], count: 30)
                let leader = try cluster.leader()
                let follower = try #require(cluster.others(than: leader).first)
                try follower.kill()
                let oldest = try #require(try DataFolder(follower).segments().first)
                let middle = oldest.used / 2
                let byte = try #require(try oldest.read(at: middle, count: 1).first)
                try oldest.write([byte ^ 0x40], at: middle)

                let before = follower.log.utf8.count
                try cluster.start(follower)
                let ending = try follower.waitForEnd()
                #expect(ending != .exited(0))
                let said = String(follower.log.utf8.dropFirst(before)) ?? ""
                #expect(said.contains(".log"), "the message names no file: \(said)")
                #expect(said.lowercased().contains("damage"), "\(said)")
                #expect(try DataFolder(follower).segments().first?.used == oldest.used, "damage was cut away")
                try held.verify(on: cluster.others(than: follower))
                let load = LockLoad(cluster.others(than: follower))
                try load.progress(by: 50)
                try load.finish()
            }
        }

        @Test("a second process on the same data folder ends at once and says why; the first goes on")
        func secondProcess() throws {
            try withCluster(nodes: 1) { cluster in
                let held = try HeldLocks(cluster.nodes[0], count: 3)
                let second = try TestCluster(nodes: 1)
                second.nodes[0].dataDirectory = cluster.nodes[0].dataDirectory
                try second.start(second.nodes[0])
                #expect(try second.nodes[0].waitForEnd() != .exited(0))
                let said = second.nodes[0].log
                #expect(said.contains(cluster.nodes[0].dataDirectory) && said.lowercased().contains("use"), "\(said)")
                try held.verify(on: cluster.nodes)
            }
        }

        @Test("a node started with another id on old data ends at once and names both ids")
        func otherIdentity() throws {
            try withCluster(nodes: 1) { cluster in
                let held = try HeldLocks(cluster.nodes[0], count: 3)
                try cluster.nodes[0].stop()
                let old = cluster.nodes[0]
                let other = TestNode(
                    name: "impostor",
                    host: old.host,
                    ports: [old.clientPort, old.httpPort, old.peerPort],
                    dataDirectory: old.dataDirectory,
                    logPath: cluster.directory.path + "/impostor.log"
                )
                try other.start(peers: "impostor=\(old.peerAddress)")
                #expect(try other.waitForEnd() != .exited(0))
                #expect(other.log.contains("impostor") && other.log.contains("n0"), "\(other.log)")
                try cluster.startAll()
                try held.verify(on: cluster.nodes)
            }
        }

        @Test("old data in another cluster: a node with another cluster id ends at once")
        func otherCluster() throws {
            try withCluster(nodes: 1, settings: ["--cluster-id", "000000000000000000000000000000aa"]) { cluster in
                let node = cluster.nodes[0]
                let held = try HeldLocks(node, count: 3)
                try node.stop()
                node.settings = ["--cluster-id", "000000000000000000000000000000bb"]
                try cluster.start(node)
                #expect(try node.waitForEnd() != .exited(0))
                #expect(node.log.lowercased().contains("cluster"), "\(node.log)")
                node.settings = ["--cluster-id", "000000000000000000000000000000aa"]
                try cluster.startAll()
                try held.verify(on: cluster.nodes)
            }
        }

        @Test("a node with older data is kept out until its operator accepts the loss; then it gets everything back")
        func olderDisk() throws {
            try withCluster { cluster in
                try cluster.waitForNewestLevel()
                let victim = cluster.nodes[2]
                try victim.kill()
                try require(["cp", "-a", victim.dataDirectory, victim.dataDirectory + "-copy"])
                // The copy's next start must be older than one that the others have met.
                for _ in 0..<2 {
                    try cluster.startAll()
                    try victim.kill()
                }
                let held = try HeldLocks(cluster.nodes[0], count: 5, ttlMilliseconds: 120_000)
                victim.dataDirectory += "-copy"
                try cluster.start(victim)
                try eventually("it is told why it is kept out, and how to go on") {
                    victim.log.contains("newer data") && victim.log.contains("--accept-data-loss")
                }
                #expect(!victim.isReady)
                try held.verify(on: cluster.others(than: victim))

                try victim.kill()
                try require(["rm", "-rf", victim.dataDirectory])
                victim.settings.append("--accept-data-loss")
                try cluster.start(victim)
                try victim.waitUntilReady()
                try cluster.waitUntilEqual()
                try held.verify(on: cluster.nodes)
                #expect(victim.log.contains("without accept-data-loss next time"))
            }
        }

        @Test("a node whose disk is lost waits until its name is free, joins anew and gets everything back")
        func lostDisk() throws {
            try withCluster { cluster in
                try cluster.waitForNewestLevel()
                let held = try HeldLocks(cluster.nodes[0], count: 5, ttlMilliseconds: 120_000)
                // The first by name must not found a cluster of its own.
                let victim = cluster.nodes[0]
                try victim.kill()
                try require(["rm", "-rf", victim.dataDirectory])
                try cluster.start(victim)
                try eventually("it says why it waits") { victim.log.contains("its name to become free") }
                #expect(!victim.isReady)
                try held.verify(on: cluster.others(than: victim))
                try victim.waitUntilReady(within: .seconds(30))
                try cluster.waitUntilEqual()
                try held.verify(on: cluster.nodes)
            }
        }

        @Test("other quotas than the data's are refused, and other copies until the map says how many there are")
        func otherMembers() throws {
            try withCluster(start: false) { cluster in
                // The cluster stays at level 1 while its third node is missing.
                cluster.nodes[0].settings += ["--no-wait-for-peers"]
                for node in cluster.nodes.prefix(2) { try cluster.start(node) }
                for node in cluster.nodes.prefix(2) { try node.waitUntilReady() }
                let held = try HeldLocks(cluster.nodes[0], count: 5, ttlMilliseconds: 120_000)
                let victim = cluster.nodes[1]
                let settings = victim.settings
                func refusal(of flags: String...) throws -> String {
                    try victim.kill()
                    let before = victim.log.utf8.count
                    victim.settings = settings + flags
                    try cluster.start(victim)
                    #expect(try victim.waitForEnd() == .exited(1))
                    victim.settings = settings
                    return String(victim.log.utf8.dropFirst(before)) ?? ""
                }
                let copies = try refusal(of: "--replicas", "1")
                #expect(copies.contains("3 copies") && copies.contains("1 copies"), "\(copies)")
                #expect(try refusal(of: "--max-locks", "17").contains("quotas"))

                try cluster.startAll()
                try cluster.waitForNewestLevel()
                #expect(try refusal(of: "--max-locks", "17").contains("max-locks is 17 here"))
                victim.settings = settings + ["--replicas", "1"]
                try cluster.startAll()
                try cluster.waitUntilEqual()
                try held.verify(on: cluster.nodes)
            }
        }
    }
}

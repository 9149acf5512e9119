// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePlacementCore
import SynclinePorts
import SynclineWire
import Testing

@testable import SynclineNode
@testable import SynclineSettings

@Suite("Settings for seeds")
struct SeedSettingsTests {
    private func resolve(_ line: String) throws(SettingsError) -> Settings {
        try Settings.resolve(flags: line.split(separator: " ").map(String.init), environment: [:], memoryLimit: 1 << 30)
    }

    @Test("an address takes the peer port unless it has its own") func addresses() throws {
        let settings = try resolve("--seeds a,b:9,[::1],[::1]:8 --peer-port 7 --advertise c --weight 0.25")
        #expect(settings.seeds.map(\.text) == ["a:7", "b:9", "[::1]:7", "[::1]:8"])
        let registration = settings.registration(at: settings.address(towards: []))
        #expect([registration.peerAddress, registration.clientAddress] == ["c:7", "c:7700"] && settings.weight == 250)
    }

    @Test("a node that listens everywhere advertises its address towards the seeds") func wildcard() throws {
        let settings = try resolve("--seeds a --host 0.0.0.0 --insecure")
        #expect(settings.address(towards: ["::1", "127.0.0.1"]).text == "127.0.0.1:7702")
        #expect(!HostPort.isWildcard(settings.address(towards: []).host))
    }

    @Test(
        "wrong and contradictory values are refused",
        arguments: [
            ("--seeds a,,b", "empty entry"), ("--seeds a:0", "port"), ("--seeds ::1", "brackets"),
            ("--seeds n=a:1", "does not name a host"), ("--advertise 0.0.0.0", "nobody can connect"),
            ("--seeds " + repeatElement("a", count: 257).joined(separator: ","), "more than 256"),
            ("--weight 0", "0.001–100"), ("--weight nan", "0.001–100"), ("--weight 1e300", "0.001–100"),
            ("--bootstrap-expect 3", "no seeds"), ("--zone eu/1", "'eu/1' is not a zone"),
            ("--peers node-0=a:7702 --seeds a --bootstrap-expect 1", "peers already"),
            ("--seeds a --cluster-id 0123456789abcdef0123456789abcdef", "two clusters"),
            ("--data-pool p", "only seeds"), ("--data-pool p --seeds a --node-id n", "named after its directory"),
            ("--seeds 192.0.2.1", "could not reach"),
        ]
    )
    func refused(line: String, cause: String) {
        let error = #expect(throws: SettingsError.self) { try resolve(line) }
        #expect(error?.problems.contains { "\($0)".contains(cause) } == true, "\(String(describing: error))")
    }

    @Test("a pool or leave-on-stop turns rejoin on, unless it is written") func rejoin() throws {
        let lines = ["--seeds a", "--seeds a --data-pool p", "--leave-on-stop", "--leave-on-stop --rejoin=false"]
        #expect(try lines.map { try resolve($0).rejoin } == [false, true, true, false])
    }

    @Test("a node takes its first zone, and keeps it unless a change is accepted") func zone() throws {
        func zone(_ line: String, after known: String) throws -> String {
            try resolve(line).zone(after: Zone(known))?.description ?? ""
        }
        #expect(try ["--zone a", "--zone=", ""].map { try zone($0, after: "") } == ["a", "", ""])
        #expect(try ["--zone a", "--zone=", ""].map { try zone($0, after: "a") } == ["a", "a", "a"])
        #expect(try ["--zone b", ""].map { try zone($0 + " --accept-zone-change", after: "a") } == ["b", ""])
        let error = #expect(throws: NodeStartError.self) { try zone("--zone b", after: "a") }
        #expect(error?.description.contains("in the zone a, but its setting zone says b") == true)
    }

    @Test("a small cluster wants three copies later, unless replicas is written") func replicas() throws {
        #expect(try ["", "--replicas 1"].map { try ClusterMap(resolve($0)).replicas } == [3, 1])
    }

    @Test("defaults give way to the cluster's values, and written ones do not") func adopting() throws {
        let cluster = try resolve("--shards 64 --max-locks 5")
        let adopted = try resolve("--seeds a").adopting(shards: 64, quotas: cluster.quotas)
        #expect((adopted.shards, adopted.maxLocks, adopted.snapshotLogBytes) == (64, 5, cluster.snapshotLogBytes))
        let error = #expect(throws: NodeStartError.self) {
            let quotas = cluster.quotas + [ClusterConfiguration.redisBackingStore]
            _ = try resolve("--shards 16").adopting(shards: 64, quotas: quotas)
        }
        #expect(error?.description.contains("shards is 16 here and 64 in the cluster; memory is cluster") == true)
    }
}

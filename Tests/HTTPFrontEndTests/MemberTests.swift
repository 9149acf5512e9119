// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica
import SynclineSecrets
import SynclineTestSupport
import Testing

@testable import SynclineCatalogue
@testable import SynclineFormats
@testable import SynclineFrontEndSupport
@testable import SynclinePorts
@testable import SynclineServices

@Suite("Changing the members", .timeLimit(.minutes(1)))
struct MemberTests {
    private let http = HTTPTests()
    private let placement = [[0, 1, 2], [1, 2, 3]]

    private func serve(
        _ cluster: FakeCluster,
        authenticator: Authenticator = Authenticator(),
        _ body: @escaping @Sendable (Int) async throws -> Void
    ) async throws {
        let administration = FakeAdministration(cluster: cluster)
        try await http.withServer(
            ports: LoopPorts(),
            administration: administration,
            authenticator: authenticator,
            body
        )
    }

    /// Returns the status with the map's version or the problem's code.
    private func change(_ port: Int, _ method: String, _ path: String, _ body: String = "") async throws -> String {
        let reply = try await http.exchange(port, method, "/v1/cluster" + path, body)
        return "\(reply.status) \(reply.json?["map_version"]?.text ?? reply.json?["code"]?.string ?? reply.body)"
    }

    @Test("a node leaves and is called back, and a repeated request changes nothing")
    func leave() async throws {
        let cluster = FakeCluster(nodes: 4, placement: placement)
        try await serve(cluster) { port in
            for _ in 0..<2 { #expect(try await change(port, "POST", "/nodes/node-3/leave") == "202 2") }
            let nodes = try await http.exchange(port, "GET", "/v1/cluster").json?["nodes"]?.array
            #expect(nodes?.map { $0["membership"]?.string } == ["active", "active", "active", "draining"])
            #expect(try await change(port, "POST", "/nodes/node-2/leave") == "409 too_few_nodes")
            for _ in 0..<2 { #expect(try await change(port, "DELETE", "/nodes/node-3/leave") == "202 3") }
            #expect(cluster.map.activeCount == 4)
        }
    }

    @Test("a node that has gone may be told to go again, but not be called back")
    func gone() async throws {
        let cluster = FakeCluster(nodes: 5, placement: placement)
        try await serve(cluster) { port in
            let removal = try await change(port, "DELETE", "/nodes/node-4")
            #expect(removal == "202 2")
            cluster.apply(.forget(FakeCluster.id(4)))
            for name in ["node-4", "node-4%2F1"] {
                #expect(try await change(port, "DELETE", "/nodes/\(name)") == "202 3")
                #expect(try await change(port, "POST", "/nodes/\(name)/leave") == "202 3")
            }
            #expect(try await change(port, "DELETE", "/nodes/node-4/leave") == "404 not_found")
            for name in ["node-9", "node-4%2F2", "node-4%2Fx", "%2F"] {
                #expect(try await change(port, "DELETE", "/nodes/\(name)") == "404 not_found")
            }
        }
    }

    @Test("settings change only as far as they are given")
    func settings() async throws {
        try await serve(FakeCluster(nodes: 4, placement: placement)) { port in
            #expect(try await change(port, "PATCH", "", #"{"moves": false, "replace_after_ms": 0}"#) == "202 2")
            #expect(try await change(port, "PATCH", "", #"{"moves_in": 9, "replicas": 5}"#) == "409 too_few_nodes")
            let reply = try await http.exchange(port, "GET", "/v1/cluster")
            #expect(
                reply.json?["settings"]?.text
                    == #"{"replicas":3,"moves":false,"moves_in":2,"moves_out":2,"move_bytes":67108864,"#
                    + #""replace_after_ms":0,"key_shards":0}"#
            )
        }
    }

    @Test(
        "bad requests change nothing",
        arguments: [
            ("PATCH", "", #"{"replicas": 0}"#, "400 bad_request"), ("PATCH", "", #"{"moves": 1}"#, "400 bad_request"),
            ("PATCH", "", #"{"replica": 2}"#, "400 bad_request"),
            ("POST", "/moves", #"{"shard": 0}"#, "400 bad_request"),
            ("POST", "/moves", #"{"shard": 2, "to": "node-3"}"#, "404 not_found"),
            ("POST", "/moves", #"{"shard": 0, "to": "node-3", "from": "node-9"}"#, "404 not_found"),
            ("POST", "/moves", #"{"shard": 0, "to": "node-1", "from": "node-2"}"#, "409 wrong_state"),
            ("POST", "/upgrade", #"{"without": ["node-9"]}"#, "404 not_found"),
        ]
    )
    func bad(method: String, path: String, body: String, expected: String) async throws {
        let cluster = FakeCluster(nodes: 4, placement: placement)
        try await serve(cluster) { port in
            let outcome = try await change(port, method, path, body)
            #expect(outcome == expected)
        }
        #expect(cluster.map.version == 1)
    }

    @Test(
        "what the system shard answers decides the status",
        arguments: [
            (Response.cluster(ClusterState.notBegun), "409 upgrade_first"),
            (.cluster(.refused(.answers, reason: "it answers")), "409 node_answers"),
            (.unavailable(.notDone, reason: "no leader"), "503 unavailable"),
            (.unavailable(.unknown, reason: "no answer"), "504 unknown"), (.busy(reason: "busy"), "503 busy"),
        ]
    )
    func outage(answer: Response, expected: String) async throws {
        try await serve(FakeCluster(outage: answer)) { port in
            let outcome = try await change(port, "DELETE", "/nodes/node-0")
            #expect(outcome == expected)
        }
    }

    @Test("a move shows in the cluster, and among all shards also where this node has no copy")
    func move() async throws {
        var report = MoveReport(shard: ShardID(1), version: 2)
        (report.learner, report.percent) = (FakeCluster.id(4), 40)
        let lead = ShardLead(shard: ShardID(1), leader: FakeCluster.id(2), term: 7, move: report)
        try await serve(FakeCluster(nodes: 5, placement: placement, leads: [lead])) { port in
            let body = #"{"shard": 1, "to": "node-4", "from": "node-3"}"#
            for _ in 0..<2 { #expect(try await change(port, "POST", "/moves", body) == "202 2") }
            #expect(
                try await http.exchange(port, "GET", "/v1/cluster").json?["moves"]?.text
                    == #"[{"shard":1,"arriving":["node-4"],"leaving":["node-3"],"percent":40,"#
                    + #""waits_for":"node-4 to receive its copy"}]"#
            )
            #expect(try await http.exchange(port, "GET", "/v1/cluster/shards").json?["shards"]?.array?.count == 1)
            let row = try await http.exchange(port, "GET", "/v1/cluster/shards?all=true").json?["shards"]?.array?.last
            #expect(
                ["role", "leader", "term", "holders", "learners", "settled"].map { row?[$0]?.text } == [
                    #""none""#, #""node-2""#, "7", #"["node-1","node-2","node-4"]"#, #"["node-4"]"#, "false",
                ]
            )
        }
    }

    @Test("a move says what it waits for")
    func obstacles() {
        let cluster = FakeCluster(nodes: 4, placement: placement)
        cluster.apply(.move(.system, to: FakeCluster.id(3), from: nil))
        func obstacle(silent: Set<String> = [], _ change: (inout MoveReport) -> Void) -> String? {
            var report = MoveReport(shard: .system, version: 2)
            change(&report)
            let lead = ShardLead(shard: .system, leader: FakeCluster.id(0), move: report)
            return ClusterGrowth(cluster.map, silent: silent, leads: [.system: lead]).moves.first?.waitsFor
        }
        #expect(ClusterGrowth(cluster.map, silent: [], leads: [:]).moves.first?.waitsFor.contains("a leader") == true)
        #expect(obstacle { ($0.version, $0.isComplete) = (1, true) } == "the shard's leader to act on the newest map")
        #expect(obstacle(silent: ["node-3"]) { _ in } == "node-3, which does not answer")
        #expect(obstacle { $0.stalled = FakeCluster.id(3) } == "another node, because node-3 made no progress")
        #expect(obstacle { $0.isJoint = true }?.hasPrefix("a majority") == true)
        #expect(obstacle { $0.isComplete = true }?.hasPrefix("the system shard") == true)
    }

    @Test("the cluster says why nobody is replaced")
    func warnings() {
        let cluster = FakeCluster(nodes: 3, placement: [[0, 1, 2]])
        func warnings(_ silent: Set<String>) -> [String] {
            ClusterGrowth(cluster.map, silent: silent, leads: [:]).warnings
        }
        #expect(warnings(["node-2"]) == [])
        #expect(warnings(["node-1", "node-2"]).map { $0.contains("2 of 3 nodes") } == [true])
        cluster.apply(.remove(FakeCluster.id(2)))
        #expect(warnings(["node-2"]).map { $0.contains("copies of node-2") } == [true])
        #expect(cluster.map.missingCopies == 1)

        let paused = FakeCluster(nodes: 4, placement: placement)
        paused.apply(.configure([ClusterSetting(.moves, 0)]))
        paused.apply(.leave(FakeCluster.id(3)))
        #expect(ClusterGrowth(paused.map, silent: [], leads: [:]).warnings.map { $0.contains("is off") } == [true])
    }

    @Test("an upgrade says whom it waits for")
    func upgrade() {
        var overview = ClusterOverview()
        overview.nodes = FakeCluster(nodes: 3, silent: [2]).members.map { ($0, nil) }
        for place in 0..<3 { overview.nodes[place].member.level = ClusterMap.newestLevel }
        #expect(UpgradeState(level: 1, overview).waitsFor == "node-2 to answer, or to be left out")
        overview.nodes.removeLast(2)
        #expect(UpgradeState(level: 1, overview).waitsFor == "the next reports of the nodes")
        overview.nodes[0].member.level = 7
        #expect(UpgradeState(level: 7, overview).waitsFor == "node-0 to be restarted with the newer program")
        #expect(UpgradeState(level: ClusterMap.newestLevel, overview).waitsFor == nil)
    }

    @Test("the event stream tells of members and moves, and lets go of the map at its end")
    func events() async throws {
        let cluster = FakeCluster(nodes: 4, placement: [[0, 1, 2]])
        try await serve(cluster) { port in
            let connection = try await RawConnection(port: port)
            try await connection.send("GET /v1/events HTTP/1.1\r\nHost: x\r\n\r\n")
            _ = try await connection.until { $0.contains(": syncline events") }
            cluster.apply(.leave(FakeCluster.id(2)))
            cluster.apply(.move(.system, to: FakeCluster.id(3), from: nil))
            cluster.apply(.settle(.system, version: 3))
            cluster.apply(.forget(FakeCluster.id(2)))
            let text = try await connection.until { $0.contains(#""map_version":5}"#) }
            let holders = #""shard":0,"holders":["node-0","node-1","node-3"]"#
            #expect(
                text.split(whereSeparator: \.isNewline).filter { $0.hasPrefix("event:") || $0.hasPrefix("data:") } == [
                    "event: member", #"data: {"event":"draining","name":"node-2","map_version":2}"#, "event: move",
                    #"data: {"event":"began",\#(holders),"arriving":["node-3"],"leaving":["node-2"],"map_version":3}"#,
                    "event: move", #"data: {"event":"settled",\#(holders),"arriving":[],"leaving":[],"map_version":4}"#,
                    "event: member", #"data: {"event":"removed","name":"node-2","map_version":5}"#,
                ]
            )
            await connection.close()
            try await eventually { cluster.watcherCount == 0 }
        }
    }

    @Test("without read node:*, a caller learns only the state of the node that it asks")
    func hidden() throws {
        let cluster = FakeCluster(nodes: 4, placement: placement)
        cluster.apply(.leave(FakeCluster.id(0)))
        var accessContext = AccessContext(Authenticator(mode: .required))
        accessContext.login = Login(.principal, "app", [])
        let node = NodeRequests(FakeAdministration(cluster: cluster)).caller(accessContext)
        #expect(node.roster().json.text == #"{"cluster_id":null,"state":"draining","nodes":[]}"#)
        #expect(node.maps(bound: 1) == nil)
    }

    @Test("NODES lists the members")
    func nodes() throws {
        let words = try Conversation().command("NODES").split(separator: "\r\n").filter { !"*$".contains($0.prefix(1)) }
        #expect(
            words == [
                "cluster_id", "c1", "state", "active", "nodes", "name", "node-0", "address", "node-0:7700", "state",
                "active", "connected", ":1", "serve",
            ]
        )
    }
}

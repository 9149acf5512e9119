// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import Foundation
import Testing

@testable import SynclineClientCommands
@testable import SynclineCommandSupport
@testable import SynclineNodeCommands

@Suite("syncline cluster")
struct ClusterCommandTests {
    private static let settings =
        #"{"replicas":3,"moves":false,"moves_in":2,"moves_out":2,"move_bytes":67108864,"replace_after_ms":90000,"#
        + #""key_shards":0}"#

    private func member(_ name: String, _ membership: String) -> String {
        #"{"name":"\#(name)","address":"\#(name):2","self":false,"connected":true,"membership":"\#(membership)","#
            + #""level":2,"weight":1,"copies":4}"#
    }

    /// Returns the fields that `/status` and `/v1/cluster` share.
    private func view(_ nodes: [String], level: Int = 8, missing: Int = 0, risks: String = "") -> String {
        #""node":"a","version":"0.9.0","cluster_id":"c","ready":true,"nodes":[\#(nodes.joined(separator: ","))],"#
            + #""level":\#(level),"map_version":9,"missing_copies":\#(missing),"zone_risks":[\#(risks)],"#
            + #""settings":\#(Self.settings),"slots":[{"slot":0,"shard":1,"wanted":1}]"#
    }

    private func sample(_ view: String) throws -> NodeSample.Status {
        try decoded(#"{\#(view),"incarnation":1,"time_ms":0,"shards":[]}"#)
    }

    private func decoded<Value: Decodable>(_ text: String) throws -> Value {
        try JSONDecoder().decode(Value.self, from: Data(text.utf8))
    }

    @Test("settings are read with their units, and what status shows can be set again")
    func assignments() throws {
        let shown = ClusterAssignment.text(try decoded(Self.settings))
        #expect(
            shown == "replicas=3 moves=off moves-in=2 moves-out=2 move-bytes=64MiB replace-after=90s key-shards=auto"
        )
        #expect(try ClusterAssignment.body(shown.split(separator: " ").map(String.init)) == Self.settings)
        #expect(try ClusterAssignment.body(["key-shards=auto"]) == #"{"key_shards":0}"#)
        #expect(throws: (any Error).self) { try ClusterAssignment.body(["key-shards=0"]) }
        #expect(try ClusterAssignment.body(["replace-after=0"]) == #"{"replace_after_ms":0}"#)
        #expect(try ClusterAssignment.body(["replace-after=5"]) == #"{"replace_after_ms":5000}"#)
    }

    @Test(
        "a wrong command line is refused before any node is asked",
        arguments: [
            ("set", "name=value"), ("set replicas", "the names are"), ("set copies=3", "the names are"),
            ("set replicas=0", "between 1 and 9"), ("set replicas=3m", "between 1 and 9"), ("set moves=1", "on or off"),
            ("set move-bytes=1KiB", "between 1MiB and 1TiB"), ("set replace-after=99999999999999999d", "0 and 30d"),
            ("set moves=on moves=off", "twice"), ("leave --cancel --wait", "leave out --wait"),
            ("upgrade --without a", "needs --finish"), ("move 70000 --to a", "between 0 and 65535"), ("move 1", "--to"),
        ]
    )
    func refused(line: String, complaint: String) throws {
        let error = try #require(throws: (any Error).self) {
            try ClusterTool.parseAsRoot(line.split(separator: " ").map(String.init))
        }
        #expect(ClusterTool.message(for: error).contains(complaint))
    }

    @Test("status shows the members and the moves")
    func status() throws {
        let move = #"{"shard":7,"arriving":["b"],"leaving":[],"percent":40,"waits_for":"b to receive its copy"}"#
        let cluster: ClusterView = try decoded(
            #"{\#(view([member("a", "draining")], level: 2, missing: 2)),"not_ready":[],"shards":0,"moves":[\#(move)],"#
                + #""formats":{"level":4,"rule_set":3,"peer_version":7},"warnings":["No node is free."]}"#
        )
        let lines = ClusterCommand.Status.text(cluster, [], style: Style(isOn: false)).split(separator: "\n")
            .map { $0.split(separator: " ").joined(separator: " ") }
        #expect(
            lines[1...3] == [
                "No node is free.", "a runs version 0.9.0, which knows level 4, rule set 3, peer version 7",
                "level 2, map version 9, 2 copies are missing",
            ]
        )
        #expect(lines[7] == "a connected 0 a:2 - - - draining 4 2" && lines.last == "7 b - 40% b to receive its copy")
    }

    @Test("the doctor names nodes that are down, missing copies and an unfinished upgrade")
    func doctor() throws {
        func findings(_ states: String..., level: Int = 8, missing: Int = 0) throws -> [String] {
            let nodes = states.enumerated().map { member("n\($0)", $1) }
            let status = try sample(view(nodes, level: level, missing: missing))
            return MemberChecks.findings(status).map { "\($0.status) \($0.nodes) \($0.remedy?.prefix(6) ?? "")" }
        }
        #expect(try findings("active", "active", "active", "draining") == ["ok [] "])
        #expect(
            try findings("active", "active", "down", missing: 2) == [#"warning ["n2"] Bring "#, "warning [] Bring "]
        )
        #expect(try findings("active", "active", "active", "down", missing: 1)[0] == #"warning ["n3"] Follow"#)
        #expect(try findings("active", "active", "active", "down") == [#"warning ["n3"] Bring "#])
        #expect(try findings("active", "active", "draining") == [#"warning ["n2"] Add a "#])
        #expect(try findings("active", level: 1) == ["warning [] Start "])
        for level in 2...7 { #expect(try findings("active", level: level) == ["warning [] Run 's"]) }
    }

    @Test("the doctor names the zones, the shards that depend on one, and nodes without one")
    func zones() throws {
        func findings(_ layout: String, risks: String = "") throws -> [String] {
            let nodes: [String] = layout.enumerated().map { number, zone in
                member("n\(number)", "active").dropLast() + (zone == "-" ? "}" : #","zone":"\#(zone)"}"#)
            }
            return ZoneChecks.findings(try sample(view(nodes, risks: risks)), shards: []).map {
                "\($0.status) \($0.nodes.joined()) \($0.remedy?.prefix(5) ?? "")"
            }
        }
        let risk = #"{"zone":"a","shards":[1,2]}"#
        #expect(try findings("---") == ["skipped  "] && findings("aabc") == ["ok  "])
        #expect(try findings("aab", risks: risk) == ["warning n0n1 Bring"])
        #expect(try findings("aab-", risks: risk) == ["warning n0n1 Let t", "warning n3 Resta"])
    }
}

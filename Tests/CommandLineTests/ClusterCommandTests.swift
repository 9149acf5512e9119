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
        #"{"replicas":3,"moves":false,"moves_in":2,"moves_out":2,"move_bytes":67108864,"replace_after_ms":90000}"#

    private func member(_ name: String, _ membership: String?) -> String {
        let more = membership.map { #","membership":"\#($0)","level":2,"copies":4"# } ?? ""
        return #"{"name":"\#(name)","address":"\#(name):2","self":false,"connected":true\#(more)}"#
    }

    private func decoded<Value: Decodable>(_ text: String) throws -> Value {
        try JSONDecoder().decode(Value.self, from: Data(text.utf8))
    }

    @Test("settings are read with their units, and what status shows can be set again")
    func assignments() throws {
        let shown = ClusterAssignment.text(try decoded(Self.settings))
        #expect(shown == "replicas=3 moves=off moves-in=2 moves-out=2 move-bytes=64MiB replace-after=90s")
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

    @Test("status shows the members and the moves, and dashes for what an older node does not tell")
    func status() throws {
        let start = #"{"cluster_id":"c","node":"a","ready":true,"not_ready":[],"shards":0,"#
        func lines(_ rest: String) throws -> [String] {
            ClusterCommand.Status.text(try decoded(start + rest), [], style: Style(isOn: false)).split(separator: "\n")
                .map { $0.split(separator: " ").joined(separator: " ") }
        }
        #expect(try lines(#""nodes":[\#(member("a", nil))]}"#).last == "a connected 0 a:2 - - - - - -")
        let formats = #""version":"0.9.0","formats":{"level":4,"rule_set":3,"peer_version":7}"#
        #expect(
            try lines(#""nodes":[],\#(formats)}"#)[1]
                == "a runs version 0.9.0, which knows level 4, rule set 3, peer version 7"
        )
        let move = #"{"shard":7,"arriving":["b"],"leaving":[],"percent":40,"waits_for":"b to receive its copy"}"#
        let newer = try lines(
            #""nodes":[\#(member("a", "draining"))],"level":2,"map_version":9,"missing_copies":2,"moves":[\#(move)],"#
                + #""warnings":["No node is free."]}"#
        )
        #expect(newer[1...2] == ["No node is free.", "level 2, map version 9, 2 copies are missing"])
        #expect(newer[4] == "a connected 0 a:2 - - - draining 4 2" && newer.last == "7 b - 40% b to receive its copy")
    }

    @Test("the doctor names nodes that are down, missing copies and an unfinished upgrade")
    func doctor() throws {
        func findings(_ states: String..., level: Int = 7, missing: Int = 0) throws -> [String] {
            let nodes = states.enumerated().map { member("n\($0)", $1) }.joined(separator: ",")
            let status: NodeSample.Status = try decoded(
                #"{"node":"n0","version":"1","cluster_id":"c","incarnation":1,"ready":true,"shards":[],"#
                    + #""nodes":[\#(nodes)],"level":\#(level),"missing_copies":\#(missing),"#
                    + #""settings":\#(Self.settings)}"#
            )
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
        for level in 2...6 { #expect(try findings("active", level: level) == ["warning [] Run 's"]) }
    }

    @Test("the doctor names the zones, the shards that depend on one, and nodes without one")
    func zones() throws {
        func findings(_ layout: String, risks: String = "") throws -> [String] {
            let nodes = layout.enumerated().map { number, zone in
                member("n\(number)", "active").dropLast() + (zone == "-" ? "}" : #","zone":"\#(zone)"}"#)
            }
            let status: NodeSample.Status = try decoded(
                #"{"node":"n0","version":"1","cluster_id":"c","incarnation":1,"ready":true,"shards":[],"#
                    + #""nodes":[\#(nodes.joined(separator: ","))],"zone_risks":[\#(risks)],"#
                    + #""settings":\#(Self.settings)}"#
            )
            return ZoneChecks.findings(status, shards: []).map {
                "\($0.status) \($0.nodes.joined()) \($0.remedy?.prefix(5) ?? "")"
            }
        }
        let risk = #"{"zone":"a","shards":[1,2]}"#
        #expect(try findings("---") == ["skipped  "] && findings("aabc") == ["ok  "])
        #expect(try findings("aab", risks: risk) == ["warning n0n1 Bring"])
        #expect(try findings("aab-", risks: risk) == ["warning n0n1 Let t", "warning n3 Resta"])
    }
}

// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import Testing

@testable import SynclineClientCommands
@testable import SynclineCommandSupport

@Suite("TLS and tokens on the command line")
struct AccessOptionTests {
    private func addresses(_ flags: [String], _ environment: [String: String] = [:]) throws -> [Endpoint] {
        let command = try HealthCommand.parse(flags)
        return try command.http.addresses(command.connection, environment: environment)
    }

    @Test("flags, variables and schemes choose TLS, and the safer one wins")
    func choice() throws {
        let cases: [([String], [String: String], ClientTLS?)] = [
            ([], ["SYNCLINE_TLS": "", "SYNCLINE_TLS_CA": ""], nil),
            (["--tls"], ["SYNCLINE_TLS": "off"], .systemRoots),
            (["--http", "http://a:1"], ["SYNCLINE_TLS": "optional"], .systemRoots),
            (["--http", "a:1"], ["SYNCLINE_ENDPOINTS": "rediss://a"], .systemRoots),
            ([], ["SYNCLINE_TLS_CA": "a"], .authorities(file: "a")),
            ([], ["SYNCLINE_TLS_CA": "a", "SYNCLINE_TLS": "off"], nil),
            (["--tls-ca", "b"], ["SYNCLINE_TLS_CA": "a"], .authorities(file: "b")),
        ]
        for (flags, environment, expected) in cases {
            #expect(try addresses(flags, environment).member(at: "other:1")?.access?.tls == expected)
        }
        #expect(throws: ValidationError.self) { try addresses([], ["SYNCLINE_TLS": "maybe"]) }
    }

    @Test("an address may be a URL without a password")
    func urls() {
        let good = ["rediss://a", "HTTPS://[::1]", "https://a:1/"].map { Endpoint(argument: $0)?.description }
        #expect(good == ["a:7700", "[::1]:443", "a:1"])
        for bad in ["ftp://a", "https://", "https://a/b", "rediss://:x@a:1"] { #expect(Endpoint(argument: bad) == nil) }
        let error = #expect(throws: ValidationError.self) { try addresses([], ["SYNCLINE_HTTP": "https://:marker@a"]) }
        #expect(error?.message.contains("marker") == false)
    }

    @Test(
        "a token is not sent in the clear because a setting cannot be read",
        arguments: [["SYNCLINE_ENDPOINTS": "rediss://a:1/x"], ["SYNCLINE_CONFIG": "/no/such/file"]]
    )
    func unreadable(environment: [String: String]) throws {
        let (http, connection) = try (HTTPOptions.parse(["--http", "a:1"]), ConnectionOptions.parse([]))
        #expect(try http.addresses(connection, environment: environment).count == 1)
        let withToken = environment.merging(["SYNCLINE_AUTH_TOKEN": "t"]) { $1 }
        #expect(throws: (any Error).self) { try http.addresses(connection, environment: withToken) }
    }
}

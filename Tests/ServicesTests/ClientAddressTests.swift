// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineFormats
import SynclineLoopSupport
import Testing

@testable import SynclineServices

@Suite("Clients behind proxies")
struct ClientAddressTests {
    @Test(
        "the client is the nearest address that is no trusted proxy",
        arguments: [
            ("10.0.0.1", "1.2.3.4", "1.2.3.4:0"), ("::ffff:10.0.0.1", "1.2.3.4", "1.2.3.4:0"),
            ("10.0.1.1", "1.2.3.4", "10.0.1.1:9"), ("10.0.0.1", "6.6.6.6, 1.2.3.4 ,10.0.0.2", "1.2.3.4:0"),
            ("10.0.0.1", "1.2.3.4, unknown", "10.0.0.1:9"), ("10.0.0.1", "", "10.0.0.1:9"),
            ("10.0.0.1", "6.6.6.6:\u{600}, 1.2.3.4", "1.2.3.4:0"),
            ("fd00::1", "1.2.3.4:55", "1.2.3.4:55"), ("fd00::1", "[2001:db8::1]:55", "[2001:db8::1]:55"),
            ("fd00::1", "2001:db8::1", "[2001:db8::1]:0"), ("fd00::2", "1.2.3.4", "[fd00::2]:9"),
        ]
    )
    func client(peer: String, forwarded: String, text: String) throws {
        let address = try ClientAddress(SocketAddress(ipAddress: peer, port: 9))
        let client = try address.behind(NetworkList("10.0.0.0/24, fd00::1"), clients: forwarded, scheme: "HTTPS")
        #expect(client.text == text)
        #expect(client.proxy?.scheme == (["10.0.1.1", "fd00::2"].contains(peer) ? nil : "https"))
    }

    @Test("at most 16 proxies in a row are followed back", arguments: [(15, "1.2.3.4:0"), (16, "10.0.0.2:0")])
    func row(further: Int, text: String) throws {
        let address = try ClientAddress(SocketAddress(ipAddress: "10.0.0.1", port: 9))
        let forwarded = "1.2.3.4" + String(repeating: ",10.0.0.2", count: further)
        #expect(try address.behind(NetworkList("10.0.0.0/24"), clients: forwarded, scheme: nil).text == text)
    }

    @Test("a trusted proxy may take all seats of the node", arguments: [("10.0.0.1", 300), ("10.0.1.1", 256)])
    func seats(peer: String, count: Int) throws {
        let (authenticator, all) = (try Authenticator(proxies: NetworkList("10.0.0.0/24")), Budget(limit: 300))
        let address = try ClientAddress(SocketAddress(ipAddress: peer, port: 9))
        let seats = (0..<400).map { _ in authenticator.seat(for: address, among: all) }
        #expect(seats.count { !$0.isEmpty } == count)
    }

    @Test("a network has the addresses of its own family")
    func families() throws {
        let (four, all) = try (NetworkList("0.0.0.0/0"), NetworkList("::/0"))
        #expect(four.contains("1.2.3.4") && !four.contains("::1") && all.contains("::1"))
    }

    @Test(
        "a malformed list is refused",
        arguments: ["proxy", "10.0.0", "10.0.0.1:80", "10.0.0.0/33", "::/129", "10.0.0.0/", "/8", "10.0.0.0/-1"]
    )
    func malformed(text: String) { #expect(throws: NetworkList.Mistake.self) { try NetworkList("::1," + text) } }
}

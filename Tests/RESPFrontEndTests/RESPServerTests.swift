// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import NIOEmbedded
import NIOPosix
import SynclineLockCore
import SynclinePrimitives
import SynclineRESP
import SynclineReplica
import SynclineTestSupport
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineHTTPFrontEnd
@testable import SynclineHTTPServer
@testable import SynclineLoopSupport
@testable import SynclinePorts
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

@Suite("The RESP server on real sockets")
struct RESPServerTests {
    private func withServer(
        _ configuration: RESPServerConfiguration = RESPServerConfiguration(port: 0),
        ports: LoopPorts,
        _ body: (RESPServer, Int) async throws -> Void
    ) async throws {
        let server = RESPServer(
            configuration: configuration,
            identity: ServerIdentity(nodeName: "node-0", version: "0.1.0"),
            group: ports.loop,
            administration: NodeRequests(FakeAdministration()),
            observer: SilentObserver(),
            logger: Logger(label: "test"),
            requests: AsyncRequests(loops: [ports.loop], budget: configuration.budget, port: ports.provider)
        )
        let port = try #require(try await server.start()?.port)
        do {
            try await body(server, port)
        } catch {
            await server.stop(grace: .milliseconds(100))
            throw error
        }
        await server.stop(grace: .milliseconds(100))
        #expect(server.clientCount == 0)
    }

    @Test("INFO tells what tools look for; CLUSTER INFO too")
    func info() async throws {
        try await withServer(ports: LoopPorts()) { _, port in
            let client = try await RawConnection(port: port)
            try await client.send("PING\r\nINFO\r\nPING\r\nCLUSTER INFO\r\nINFO clients\r\n")
            let text = try await client.until { $0.contains("watching_clients:0") && $0.contains("# Clients\r\nconn") }
            for fact in ["redis_version:7.2.4", "redis_mode:standalone", "syncline_version:0.1.0", "cluster_enabled:0"]
            {
                #expect(text.contains(fact + "\r\n"))
            }
        }
    }

    @Test("a client whose machine has vanished is noticed within minutes, not hours")
    func keepAlive() async throws {
        try await withServer(ports: LoopPorts()) { server, port in
            let client = try await RawConnection(port: port)
            try await client.send("PING\r\n")
            try await client.until { $0 == "+PONG\r\n" }
            let accepted = try #require(server.services.registry.entries.first?.channel)
            #expect(try await accepted.getOption(.tcpOption(KeepAlive.idle)).get() == KeepAlive.idleSeconds)
        }
    }

    @Test("so is one of HTTP")
    func keepAliveOfHTTP() async throws {
        let (accepted, source) = AsyncStream<any Channel>.makeStream()
        let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let http = HTTPConnectionHandler(delegate: .silent, configuration: HTTPConfiguration())
                    try channel.pipeline.syncOperations.addHandler(http)
                    source.yield(channel)
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        let client = try await RawConnection(port: try #require(server.localAddress?.port))
        let channel = try #require(await accepted.first { _ in true })
        #expect(try await channel.getOption(.tcpOption(KeepAlive.idle)).get() == KeepAlive.idleSeconds)
        await client.close()
        try await server.close()
    }

    @Test("one client more than the cap is told so and closed")
    func cap() async throws {
        try await withServer(RESPServerConfiguration(port: 0, maximumClients: 2), ports: LoopPorts()) { server, port in
            let first = try await RawConnection(port: port)
            let second = try await RawConnection(port: port)
            try await eventually { server.clientCount == 2 }
            let third = try await RawConnection(port: port)
            #expect(try await third.untilClosed() == "-ERR max number of clients reached\r\n")
            await second.close()
            try await eventually { server.clientCount == 1 }
            try await first.send("PING\r\n")
            try await first.until { $0 == "+PONG\r\n" }
        }
    }

    @Test("large commands that have not arrived whole are bounded over all connections")
    func partialInput() async throws {
        var configuration = RESPServerConfiguration(port: 0)
        let budget = RequestBudget(bytes: 3 << 20)
        configuration.budget = budget
        try await withServer(configuration, ports: LoopPorts()) { _, port in
            let start = "*2\r\n$4\r\nECHO\r\n$1500000\r\n" + String(repeating: "x", count: 1_400_000)
            var sending: [RawConnection] = []
            for number in 1...2 {
                let connection = try await RawConnection(port: port)
                try await connection.send(start)
                try await eventually { budget.used > number * 1_300_000 }
                sending.append(connection)
            }
            let refused = try await RawConnection(port: port)
            try await refused.send(start)
            try await refused.until { $0.hasPrefix("-BUSY large requests and replies fill the 3145728 bytes") }

            try await sending[0].send(String(repeating: "x", count: 100_000) + "\r\n")
            try await sending[0].until { $0.count > 1_500_000 && $0.hasSuffix("x\r\n") }
            try await eventually { budget.used < 1_500_000 }
            let next = try await RawConnection(port: port)
            try await next.send(start + String(repeating: "x", count: 100_000) + "\r\n")
            try await next.until { $0.count > 1_500_000 }
        }
    }

    @Test("a client that asks but does not read is cut off, and the server's memory stays bounded")
    func slowReader() async throws {
        let configuration = RESPServerConfiguration(
            port: 0,
            outboundBytes: 100_000,
            writeTimeout: .milliseconds(200)
        )
        try await withServer(configuration, ports: LoopPorts()) { server, port in
            let client = try await RawConnection(port: port, autoRead: false)
            let command = "ECHO " + String(repeating: "x", count: 30_000) + "\r\n"
            client.channel.write(ByteBuffer(string: String(repeating: command, count: 600)), promise: nil)
            client.channel.flush()
            try await eventually { server.clientCount == 1 }
            try await eventually { server.clientCount == 0 }
        }
    }

    @Test("a client that sends a long pipeline before it reads gets every answer", arguments: [false, true])
    func sendsFirst(closes: Bool) async throws {
        try await withServer(ports: LoopPorts()) { _, port in
            let client = try await RawConnection(port: port, autoRead: false)
            let texts = (0..<600).map { "\($0)" + String(repeating: "x", count: 50_000) }
            try await client.send(texts.map { "ECHO \($0)\r\n" }.joined() + (closes ? "" : "QUIT\r\n"))
            if closes { try await client.channel.close(mode: .output) }
            try await client.channel.setOption(.autoRead, value: true).get()
            let expected = texts.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined() + (closes ? "" : "+OK\r\n")
            let isWhole = try await client.untilClosed() == expected
            #expect(isWhole)
        }
    }

    @Test("a client that closes its sending side gets every byte of its answers")
    func halfClosed() async throws {
        try await withServer(ports: LoopPorts()) { _, port in
            let client = try await RawConnection(port: port)
            let text = String(repeating: "x", count: 60_000)
            try await client.send(String(repeating: "ECHO \(text)\r\n", count: 50))
            try await client.channel.close(mode: .output)
            #expect(try await client.untilClosed() == String(repeating: "$60000\r\n\(text)\r\n", count: 50))
        }
    }

    @Test("a client that breaks the protocol reads why, also when it goes on sending")
    func readableError() async throws {
        try await withServer(ports: LoopPorts()) { server, port in
            let client = try await RawConnection(port: port)
            try await client.send("*1\r\n$x\r\n")
            for _ in 0..<40 { try? await client.send(String(repeating: "x", count: 100_000)) }
            #expect(try await client.until { $0.hasSuffix("\r\n") } == "-ERR Protocol error: invalid bulk length\r\n")
            await client.close()
            try await eventually { server.clientCount == 0 }
        }
    }

    @Test("CLIENT LIST, UNBLOCK and KILL reach other connections")
    func clients() async throws {
        let ports = try await LoopPorts()
        try await withServer(ports: ports) { server, port in
            let waiter = try await RawConnection(port: port)
            try await waiter.send("CLIENT SETNAME waiter\r\nLOCK.ACQUIRE a SESSION s WAIT FOREVER\r\n")
            try await ports.until { $0.submitted.count == 1 }
            let other = try await RawConnection(port: port)
            try await other.send("CLIENT LIST\r\n")
            try await other.until { $0.contains("id=1 ") && $0.contains("name=waiter") && $0.contains("flags=b ") }
            try await other.send("CLIENT UNBLOCK 1\r\n")
            try await waiter.until { $0 == "+OK\r\n$-1\r\n" }
            try await waiter.send("LOCK.ACQUIRE a SESSION s WAIT FOREVER\r\n")
            try await ports.until { $0.submitted.count == 2 }
            try await other.send("CLIENT KILL ID 1\r\n")
            try await waiter.untilClosed()
            try await ports.until { $0.cancelled.count == 2 }
            try await eventually { server.clientCount == 1 }
        }
    }

    @Test("CLIENT UNBLOCK reaches a wait that began after another command was answered, and only that wait")
    func unblockQueued() async throws {
        let ports = try await LoopPorts()
        try await withServer(ports: ports) { _, port in
            let waiter = try await RawConnection(port: port)
            try await waiter.send("LOCK.RELEASE x SESSION n/s\r\nLOCK.ACQUIRE a SESSION s WAIT FOREVER\r\n")
            try await ports.until { $0.submitted.count == 1 }
            let other = try await RawConnection(port: port)
            try await other.send("CLIENT UNBLOCK 1\r\n")
            try await other.until { $0 == ":0\r\n" }
            try await ports.with { $0.complete(0, .lock(.released(left: 0))) }
            try await ports.until { $0.submitted.count == 2 }
            try await other.send("CLIENT UNBLOCK 1\r\n")
            try await other.until { $0 == ":0\r\n:1\r\n" }
            try await waiter.until { $0 == ":0\r\n$-1\r\n" }
            try await other.send("CLIENT UNBLOCK 1\r\n")
            try await other.until { $0 == ":0\r\n:1\r\n:0\r\n" }
        }
    }

    @Test("an UNBLOCK that comes too late does not make a timeout of the next wait's end")
    func lateUnblock() throws {
        let talk = try Conversation()
        talk.channel.pipeline.fireUserInboundEventTriggered(ConnectionEvent.unblock(withError: false))
        try talk.send("LOCK.ACQUIRE a SESSION s WAIT FOREVER\r\n")
        talk.port.complete(0, .lock(.refused(.cancelled)))
        #expect(try talk.received().hasPrefix("-CANCELLED"))
    }

    @Test("stopping answers what is in flight and cancels what waits")
    func stop() async throws {
        let ports = try await LoopPorts()
        try await withServer(ports: ports) { server, port in
            let waiter = try await RawConnection(port: port)
            try await waiter.send("LOCK.ACQUIRE a SESSION s WAIT FOREVER\r\n")
            try await ports.until { $0.submitted.count == 1 }
            await server.stop()
            #expect(try await waiter.untilClosed().hasPrefix("-CANCELLED"))
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import Gateway
import Logging
import NIOCore
import NIOPosix
import Primitives
import TLS
import Transport
import Wire

/// How a node with an empty data directory learns the cluster id of a cluster with a fixed start.
///
/// The first node by name makes the id up when it starts for the first time; the others ask any peer, by saying hello
/// without an id and reading the right one from the refusal. So the id is random, one node decides it, and a peer of
/// another cluster that listens on a reused address is found out at every later handshake.
struct ClusterDiscovery {
    typealias Found = (clusterID: [UInt8], restoreID: UInt64?)

    let hello: Hello
    let members: [PeerAddress]
    let group: any EventLoopGroup
    let door: HTTPDoor
    let tls: TLSIdentity?
    let log: Logger

    /// Asks all peers in turn until one knows. A node that `decides` the id asks each only once, and heeds only a
    /// restored cluster, so that it does not found an empty one beside it.
    func ask(decides: Bool) async throws -> Found? {
        var rounds = 0
        let (first, address) = (members[0].name, HostPort.text(members[0].host, members[0].port))
        if !decides { door.tells("waits for the cluster's first node, \(first) at \(address), to start") }
        while true {
            var reasons: [String] = []
            for member in members where member.id != hello.node {
                do {
                    if let found = try await ask(member), !decides || found.restoreID != nil { return found }
                } catch {
                    reasons.append("\(member.name): \(error as? LinkFailure ?? LinkFailure(dialling: error))")
                }
            }
            if decides { return nil }
            // A start that waited for another machine would block whoever starts the machines one after the other.
            ServiceNotifier.shared?.running("The node is waiting for the cluster's first node, \(first) at \(address).")
            if rounds % 20 == 0 {
                log.notice(
                    "this node is waiting for the cluster's first node to start",
                    metadata: [
                        "node": "\(first)", "address": "\(address)", "reason": "\(reasons.joined(separator: "; "))",
                    ]
                )
            }
            rounds += 1
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    private func ask(_ member: PeerAddress) async throws -> Found? {
        var writer = ByteWriter()
        try Handshake.encode(hello, into: &writer)
        let (bytes, loop) = (writer.bytes, group.next())
        let opening = tls.dial(member.name, within: .seconds(2)) {
            ClientBootstrap(group: loop).connectTimeout(.milliseconds(500)).connect(
                host: member.host,
                port: member.port
            )
        }
        return try await opening.flatMap { channel, _ in
            let answer = loop.makePromise(of: Found?.self)
            try? channel.pipeline.syncOperations.addHandler(HelloAsker(answer))
            channel.closeFuture.whenComplete { _ in answer.fail(LinkFailure.closedByPeer) }
            loop.scheduleTask(in: .seconds(1)) { channel.close(promise: nil) }
            channel.writeAndFlush(ByteBuffer(bytes: bytes), promise: nil)
            return answer.futureResult
        }.get()
    }
}

/// Reads one reply frame and keeps the cluster id it tells.
private final class HelloAsker: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let answer: EventLoopPromise<ClusterDiscovery.Found?>
    private var splitter = FrameSplitter(maxFrameBytes: Handshake.maxFrameBytes)

    init(_ answer: EventLoopPromise<ClusterDiscovery.Found?>) { self.answer = answer }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        splitter.append(unwrapInboundIn(data))
        do {
            guard let (header, body) = try splitter.next() else { return }
            switch try Handshake.decodeReply(header, body: body) {
            case .accepted(_, let hello): answer.succeed((hello.clusterID, nil))
            case .refused(.wrongCluster(let id)): answer.succeed(id == Handshake.noCluster ? nil : (id, nil))
            case .refused(.restored(let id, let restoreID)): answer.succeed((id, restoreID))
            case .refused(let refusal): answer.fail(LinkFailure.refusedByPeer(refusal))
            }
        } catch {
            answer.fail(LinkFailure.violation(error))
        }
        context.close(promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        answer.fail(LinkFailure(caught: error))
        context.close(promise: nil)
    }
}

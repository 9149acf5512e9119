// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOSSL
import NIOTLS
import Synchronization

/// The handler behind NIOSSL's. It reports how the handshake ended, and from then on makes the connection end as a
/// plain one does, so that the handlers behind it need not know about TLS.
final class TLSSession: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias Outcome = Result<PeerCertificate?, TLSFailure>

    enum Role: Equatable {
        case acceptingClient
        case acceptingPeer
        /// Without a name, the caller must check whom the certificate names.
        case dialling(peer: String?)
    }

    private let role: Role
    /// The caller, until the handshake has ended.
    private var report: ((Outcome) -> Void)?
    /// The judgement of the certificate, once a peer has shown one.
    private var verdict: Outcome?
    private var isClosed = false

    private init(_ role: Role, report: @escaping (Outcome) -> Void) { (self.role, self.report) = (role, report) }

    /// `report` is called once, before any data passes. After a failure the channel is closed.
    static func begin(
        on channel: any Channel,
        _ identity: TLSIdentity,
        _ role: Role,
        report: @escaping (Outcome) -> Void
    ) {
        let (session, material) = (TLSSession(role, report: report), identity.material)
        // NIOSSL's own check would not tell which certificate it refused, and takes no address as a node's name.
        let judge: NIOSSLCustomVerificationCallback = { chain, promise in
            let verdict = session.judge(chain, from: channel, identity)
            session.verdict = verdict
            promise.completeWith(verdict.map { _ in .certificateVerified }.mapError { $0 })
        }
        do {
            var peers: NIOSSLContext { get throws { try material.forPeers.get() } }
            let handler: NIOSSLHandler =
                switch role {
                case .acceptingClient: NIOSSLServerHandler(context: material.forClients)
                case .acceptingPeer: try NIOSSLServerHandler(context: peers, customVerificationCallback: judge)
                case .dialling:
                    try NIOSSLClientHandler(context: peers, serverHostname: nil, customVerificationCallback: judge)
                }
            try channel.pipeline.syncOperations.addHandlers([handler, session])
        } catch {
            session.end(.failure(.broken((error as? CertificateError)?.description ?? error.inWords)), channel)
        }
    }

    private func judge(_ shown: [NIOSSLCertificate], from channel: any Channel, _ identity: TLSIdentity) -> Outcome {
        // Only the key of the first certificate is proved, so no other may move into its place.
        guard let first = shown.first else { return .failure(.certificateRefused("it showed no certificate")) }
        let leaf: Certificate
        do { leaf = try Certificate(first) } catch { return .failure(.certificateRefused("it showed \(error)")) }
        let others = shown.prefix(CertificatePath.maxLength).dropFirst().compactMap { try? Certificate($0) }
        let (authorities, era) = identity.state.withLock { ($0.material.authorities, $0.era) }
        let (address, host) = (channel.remoteAddress?.description, channel.remoteAddress?.ipAddress)
        let peer = PeerCertificate(leaf: leaf, address: address ?? "unknown", host: host ?? "", era: era)
        let purpose: CertificatePath.Purpose = role == .acceptingPeer ? .client : .server
        do { _ = try CertificatePath.ofNode(leaf, among: others, to: authorities, for: purpose) } catch {
            identity.noteRefused(peer, because: error.description)
            return .failure(.certificateRefused(error.description))
        }
        if case .dialling(let name?) = role, !identity.allows(peer, toBe: name) {
            return .failure(.certificateRefused("the certificate does not name \(name)"))
        }
        return .success(peer)
    }

    private func end(_ outcome: Outcome, _ channel: any Channel) {
        guard let report = report.take() else { return }
        report(outcome)
        guard case .failure = outcome, !isClosed else { return }
        // NIOSSL is in the middle of a step, and must finish it before the channel closes.
        isClosed = true
        channel.eventLoop.execute { channel.close(promise: nil) }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case TLSUserEvent.handshakeCompleted = event else { return context.fireUserInboundEventTriggered(event) }
        guard role != .acceptingClient else { return end(.success(nil), context.channel) }
        // A resumed session shows no certificate, so it would pass unchecked.
        end(verdict ?? .failure(.broken("a peer may not resume a session")), context.channel)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard report != nil else {
            // Most clients close without close_notify. Our protocols mark the end of each request, so a cut is noticed.
            if case NIOSSLError.uncleanShutdown = error { return }
            return context.fireErrorCaught(TLSFailure(error) ?? error)
        }
        if case .failure(let refusal) = verdict { return end(.failure(refusal), context.channel) }
        let cut: TLSFailure = verdict == nil ? .unanswered : .broken("the peer closed the connection")
        end(.failure(TLSFailure(error) ?? cut), context.channel)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // NIOSSL goes on delivering while it closes, and commands must not be carried out then.
        if !isClosed { context.fireChannelRead(data) }
    }

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        if mode == .all { isClosed = true }
        end(.failure(.abandoned), context.channel)
        context.close(mode: mode, promise: promise)
    }

    func handlerRemoved(context: ChannelHandlerContext) { report.take()?(.failure(.abandoned)) }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOSSL

extension ClientTLS {
    /// Puts TLS in front of a connected channel's handlers. Call it on the channel's event loop.
    func handshake(
        on channel: any Channel,
        host: String,
        context: NIOSSLContext,
        deadline: NIODeadline
    ) -> EventLoopFuture<Void> {
        let verified = channel.eventLoop.makePromise(of: Void.self)
        let timer = channel.eventLoop.scheduleTask(deadline: deadline) {
            verified.fail(ConnectionFailure(message: "the node did not finish the TLS handshake in time"))
        }
        let name = (try? SocketAddress(ipAddress: host, port: 0)) == nil ? host : nil
        do {
            let handler = try NIOSSLClientHandler._makeSSLClientHandler(context: context, serverHostname: name) {
                certificate,
                _ in
                // NIOSSL also accepts a certificate for the address that the name resolved to, which trusts DNS.
                let listed = certificate._subjectAlternativeNames().filter { $0.nameType == .dnsName }
                    .map { String(decoding: $0.contents, as: UTF8.self) }
                let isValid = !checksHost || name == nil || listed.contains { Self.pattern($0, covers: host) }
                verified.completeWith(isValid ? .success(()) : .failure(NIOSSLExtraError.failedToValidateHostname))
                return verified.futureResult
            }
            try channel.pipeline.syncOperations.addHandler(HandshakeWatcher(verified), position: .first)
            try channel.pipeline.syncOperations.addHandler(handler, position: .first)
        } catch {
            verified.fail(error)
        }
        return verified.futureResult.always { _ in timer.cancel() }.flatMapErrorThrowing { error in
            channel.close(promise: nil)
            throw explained(error, host: host)
        }
    }

    /// A star stands for exactly the first label.
    static func pattern(_ pattern: String, covers host: String) -> Bool {
        let name = host.lowercased().dropLast(host.hasSuffix(".") ? 1 : 0)
        guard pattern.hasPrefix("*.") else { return pattern.lowercased() == name }
        return pattern.lowercased().dropFirst() == name.drop { $0 != "." }
    }

    /// Failures that may pass by themselves, such as a closed connection, do not get the code `tlsFailed`.
    private func explained(_ error: any Error, host: String) -> any Error {
        if error as? NIOSSLExtraError == .failedToValidateHostname {
            return SynclineError(code: .tlsFailed, message: "the node's certificate is not valid for \(host)")
        }
        if error as? NIOSSLExtraError == .serverHostnameImpossibleToMatch {
            return SynclineError(
                code: .tlsFailed,
                message: "TLS cannot check \(host), as a name may have only letters, digits, - and ."
            )
        }
        guard case NIOSSLError.handshakeFailed(.sslError(let causes)) = error else { return error }
        if causes.contains(.eofDuringHandshake) {
            return ConnectionFailure(message: "the node closed the connection during the TLS handshake")
        }
        // NIOSSL offers BoringSSL's reasons only as text.
        let reason = "\(causes)".split(separator: "OPENSSL_internal:").last?.prefix { $0 != " " } ?? ""
        let message =
            switch reason {
            case "WRONG_VERSION_NUMBER": "this port does not speak TLS"
            case "CERTIFICATE_VERIFY_FAILED":
                "the node's certificate is not signed by an authority in \(source), or it is not valid at this time"
            default: "the TLS handshake failed (\(reason))"
            }
        return SynclineError(code: .tlsFailed, message: message)
    }
}

private final class HandshakeWatcher: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let verified: EventLoopPromise<Void>

    init(_ verified: EventLoopPromise<Void>) { self.verified = verified }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        verified.fail(error)
        // A node that is killed sends no closing alert, and the next handler learns of the end all the same.
        if error as? NIOSSLError != .uncleanShutdown { context.fireErrorCaught(error) }
    }
}

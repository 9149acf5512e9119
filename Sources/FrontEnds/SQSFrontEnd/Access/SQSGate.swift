// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1
import SynclineFormats
import SynclineHTTPServer
import SynclineSecrets
import SynclineServices

/// Who the head of a request says is asking.
struct Claim {
    var accessContext: AccessContext
    /// The signature that has still to prove it, if there is one.
    var proof: (signature: Signature, signer: SQSSigner)?
}

/// The check of who sends the requests of one connection.
struct SQSGate {
    let address: SocketAddress?
    private let loggedIn: () -> Void
    /// The key of the last good signature. Deriving it takes five HMACs, and a client uses it for a whole day.
    private var last: (signer: SQSSigner, scope: Substring, key: [UInt8])?

    init(address: SocketAddress?, loggedIn: @escaping () -> Void) {
        (self.address, self.loggedIn) = (address, loggedIn)
    }

    func claim(_ head: HTTPRequestHead, _ format: WireFormat, _ authenticator: Authenticator) throws -> Claim {
        guard !head.isCrossSite, !head.mayBeLink else {
            throw Problem(.crossSite, "a link or a web page of another site may not use the queues; nothing was done")
        }
        var claim = Claim(accessContext: AccessContext(authenticator, of: head, from: address))
        guard authenticator.mode != .off else { return claim }
        if var signature = head.headers.first(name: "authorization").flatMap(Signature.init) {
            let id = SQSKeys.number(ofID: signature.keyID)
            if id == nil, authenticator.mode == .optional { return claim }
            let signer = try authenticator.signer(id)
            try signature.check(head, needsTarget: format == .json, now: WallClock.now().seconds)
            (claim.accessContext.login, claim.proof) = (signer.login, (signature, signer))
        } else if let token = head.bearerToken {
            claim.accessContext.login = try authenticator.login(token, as: nil)
            loggedIn()
        } else if authenticator.mode == .required {
            do { try claim.accessContext.require([], for: "SQS") } catch {
                let text = "The request needs Signature Version 4 in its Authorization header"
                throw SQSError(.missingToken, "\(text); `syncline token sqs` prints credentials.", cause: error.kind)
            }
        }
        return claim
    }

    mutating func prove(_ claim: Claim, _ head: HTTPRequestHead, _ body: ByteBuffer) throws {
        guard let (signature, signer) = claim.proof else { return }
        let text = signature.textToSign(head, body)
        if let last, last.signer == signer, last.scope == signature.scope, signature.matches(text, key: last.key) {
            return
        }
        guard let key = signer.secrets.map(signature.key).first(where: { signature.matches(text, key: $0) }) else {
            throw Signature.mismatch(
                "The signature is wrong; check the secret key, and that no proxy changes Host or the path."
            )
        }
        last = (signer, signature.scope, key)
        loggedIn()
    }
}

extension HTTPRequestHead {
    /// Whether it is a GET that a browser may have sent for a link or an image. It can change a queue, but it
    /// names no origin. A page can neither remove all of these fields nor add such an authorization.
    fileprivate var mayBeLink: Bool {
        guard method == .GET, bearerToken == nil, self["authorization"].flatMap(Signature.init) == nil else {
            return false
        }
        return ["origin", "referer", "sec-fetch-site", "accept-language"].contains(where: headers.contains(name:))
            || self["user-agent"]?.hasPrefix("Mozilla/") == true
    }
}

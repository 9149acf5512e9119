// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1
import SynclineCatalogue
import SynclineFormats
import SynclineHTTPServer
import SynclineServices

/// Counts the connections of the HTTP port, and words the server's refusals as problems.
struct HTTPConnectionEvents: HTTPConnectionDelegate {
    let observer: any FrontEndObserver

    func opened() { observer.connectionOpened(.http) }

    func closed() { observer.connectionClosed(.http) }

    func turnedAway() { observer.connectionRefused() }

    func answer(to refusal: HTTPRefusal) -> [HTTPServerResponsePart] {
        let problem = Problem(refusal)
        observer.errorReplied(.http, code: problem.code)
        var reply = problem.reply.stamped()
        reply.set(("Connection", "close"))
        if case .contentCoding = refusal { reply.set(("Accept-Encoding", "identity")) }
        return [.head(reply.head), .body(.byteBuffer(reply.body)), .end(nil)]
    }
}

extension Problem {
    fileprivate init(_ refusal: HTTPRefusal) {
        switch refusal {
        case .crowded(let limit): self = .crowded("\(limit) HTTP connections are open at this node already")
        case .forbidden(let reason): self.init(.badRequest, "\(reason); nothing was done")
        case .foreignName(let name):
            let next = "nothing was done, use the node's address, or add the name to its setting http-names"
            self.init(.crossSite, "this node serves no browser under the name \(name); \(next)")
        case .targetTooLong(let limit): self.init(.targetTooLong, "a path with its query may have \(limit) bytes")
        case .contentCoding: self.init(.contentCoding, "a body must come without Content-Encoding; nothing was done")
        case .transferCoding: self.init(.transferCoding, "the only Transfer-Encoding is chunked; nothing was done")
        case .unknownExpectation: self.init(.expectation, "the only Expect is 100-continue; nothing was done")
        case .malformed(let error, let isFirst):
            let hint =
                switch error {
                case .invalidMethod where isFirst:
                    "; Redis clients belong on the RESP port, 7700 by default, and TLS needs a node with tls-cert"
                case .invalidMethod: "; they follow a request that was answered, whose Content-Length may be too small"
                default: ""
                }
            self.init(.malformedHTTP, "the bytes are not an HTTP/1.1 request (\(error))\(hint)")
        }
    }
}

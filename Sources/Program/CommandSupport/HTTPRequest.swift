// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import NIOCore
import NIOHTTP1
import NIOPosix
package import SynclineClient
import SynclineSecrets

package struct HTTPError: Error, Equatable {
    package var message: String
    package var remedy = ""
    package var isUnreachable = false
    package var isDenial = false
    /// The reason why the last address did not answer.
    package var cause: String?
    package var isTLSFailure = false
    /// Whether a node has answered with success, but not in this version's form.
    package fileprivate(set) var isUnreadable = false
    /// The reason why the first address did not answer.
    package fileprivate(set) var firstCause = ""

    package init(
        message: String,
        remedy: String = "",
        isUnreachable: Bool = false,
        isDenial: Bool = false,
        cause: String? = nil,
        isTLSFailure: Bool = false
    ) {
        (self.message, self.remedy, self.isUnreachable) = (message, remedy, isUnreachable)
        (self.isDenial, self.cause, self.isTLSFailure) = (isDenial, cause, isTLSFailure)
    }
}

package struct HTTPResponse: Sendable {
    package var status: Int
    package var bytes: [UInt8]
    /// Whether it is an error or a redirection of a kind that no node sends.
    var isForeign = false
    /// The address that answered.
    package var sender: Endpoint?

    package var body: String { String(decoding: bytes, as: UTF8.self) }

    package func decoded<Value: Decodable>(_ type: Value.Type) throws(HTTPError) -> Value {
        do {
            let decoder = JSONDecoder()
            if type is any SnakeCaseReport.Type { decoder.keyDecodingStrategy = .convertFromSnakeCase }
            return try decoder.decode(type, from: Data(bytes))
        } catch {
            var error = HTTPError(
                message: "the node's answer is not what this version expects",
                remedy: "if the node runs a release before 0.14.0, use the command line of that release"
            )
            error.isUnreadable = true
            throw error
        }
    }
}

/// Requests to a node's HTTP port, each on a connection of its own.
package enum HTTPRequest {
    /// An address that leads to the same other node this often is taken for that node's own.
    private static let maxRepeats = 32

    /// Asks each address in turn until one answers. A refusal for want of TLS, a token or a grant is thrown.
    ///
    /// - Parameter node: The only node that may answer. A balancer is asked again until it picks that one.
    package static func send(
        _ path: String,
        method: String? = nil,
        body: String? = nil,
        to addresses: [Endpoint],
        node: String? = nil,
        timeout: Duration = .seconds(5),
        maximumBytes: Int = 16 << 20
    ) async throws(HTTPError) -> HTTPResponse {
        var failures: [(address: Endpoint, cause: String)] = []
        var (cause, isTLSFailure) = ("", false)
        var remedy = "name a node's HTTP address with --http HOST:PORT, or start a node with: syncline dev"
        for address in addresses {
            let verb = HTTPMethod(rawValue: method ?? (body == nil ? "GET" : "POST"))
            var head = HTTPRequestHead(version: .http1_1, method: verb, uri: path)
            head.headers = ["Host": "\(address)", "Connection": "close", "Accept": "application/json"]
            if let node { head.headers.add(name: "Syncline-Node", value: node) }
            if let body {
                head.headers.add(contentsOf: [
                    "Content-Type": "application/json", "Content-Length": "\(body.utf8.count)",
                ])
            }
            do {
                if let token = try await address.access?.token(within: timeout) {
                    head.headers.add(name: "Authorization", value: "Bearer \(token)")
                }
                var response = try await reach(node, within: timeout) {
                    try await exchange(head, body, with: address, timeout, maximumBytes)
                }
                response.sender = address
                return response
            } catch let error as SynclineError where error.isDenial {
                throw HTTPError(message: error.message, remedy: Failure.remedy(error) ?? "", isDenial: true)
            } catch {
                remedy = (error as? SynclineError).flatMap(Failure.remedy) ?? remedy
                cause = (error as? HTTPError)?.message ?? ConnectionCause.text(error)
                isTLSFailure = (error as? SynclineError)?.code == .tlsFailed
                failures.append((address, cause))
            }
        }
        var error = HTTPError(
            message: "no node answers over HTTP (\(failures.map { "\($0): \($1)" }.joined(separator: "; ")))",
            remedy: remedy,
            isUnreachable: true,
            cause: cause,
            isTLSFailure: isTLSFailure
        )
        error.firstCause = failures.first?.cause ?? ""
        throw error
    }

    private static func reach(_ node: String?, within timeout: Duration, by ask: () async throws -> HTTPResponse)
        async throws -> HTTPResponse
    {
        let deadline = ContinuousClock.now + timeout
        var (others, tries) = (Set<String>(), 0)
        while true {
            let response = try await ask()
            let problem = response.status == 421 ? try? response.decoded(ProblemView.self) : nil
            // The balancer may also have picked a node that is down.
            let isMiss = problem?.code == "other_node" || response.isForeign && [502, 503].contains(response.status)
            guard let node, isMiss else { return try admitted(response) }
            others.insert(problem?.detail ?? "")
            tries += 1
            guard others.count > 1 || tries < maxRepeats, ContinuousClock.now < deadline else {
                throw others == [""] ? foreign(response) : HTTPError(message: "it leads to other nodes than \(node)")
            }
        }
    }

    private static func foreign(_ response: HTTPResponse) -> HTTPError {
        let status = "\(response.status) \(HTTPResponseStatus(statusCode: response.status).reasonPhrase)"
        return HTTPError(message: "a proxy or another server answered in place of a node: \(status)")
    }

    private static func admitted(_ response: HTTPResponse) throws -> HTTPResponse {
        guard !response.isForeign else { throw foreign(response) }
        guard response.status >= 400 else { return response }
        let problem = try? response.decoded(ProblemView.self)
        let detail = problem?.detail ?? "the node answered with HTTP status \(response.status)"
        switch (response.status, problem?.code) {
        case (401, _): throw SynclineError(code: .unauthenticated, message: detail)
        case (403, _): throw SynclineError(code: .forbidden, message: detail)
        case (_, "tls_required"): throw SynclineError(code: .tlsFailed, message: "it takes only connections with TLS")
        default: return response
        }
    }

    private static func exchange(
        _ head: HTTPRequestHead,
        _ body: String?,
        with address: Endpoint,
        _ timeout: Duration,
        _ limit: Int
    ) async throws -> HTTPResponse {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let answer = loop.makePromise(of: HTTPResponse.self)
        let channel: any Channel
        do {
            channel = try await address.connect(on: loop, timeout: timeout) { _ in
                HTTPAnswerHandler.pipeline(answer, limit: limit)
            }
        } catch {
            answer.fail(error)
            throw error
        }
        let timer = loop.scheduleTask(in: TimeAmount(timeout)) {
            answer.fail(HTTPError(message: "the node did not answer in time"))
            channel.close(promise: nil)
        }
        defer { timer.cancel() }
        channel.write(HTTPClientRequestPart.head(head), promise: nil)
        if let body { channel.write(HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(string: body))), promise: nil) }
        try await channel.writeAndFlush(HTTPClientRequestPart.end(nil))
        return try await answer.futureResult.get()
    }
}

extension String {
    /// A form of the text that can stand in a path, a query or the password of a URL.
    package var percentEncoded: String {
        utf8.map { byte in
            let character = Character(Unicode.Scalar(byte))
            let isPlain = character.isASCII && (character.isLetter || character.isNumber || "-_".contains(character))
            return isPlain ? String(character) : "%" + [byte].hexadecimal
        }.joined()
    }
}

/// An RFC 9457 problem document.
package struct ProblemView: Codable, Sendable {
    package var title: String?
    package var detail: String?
    package var code: String?
    /// Of `not_leader`: who leads.
    package var leader: String?
}

// SPDX-License-Identifier: Apache-2.0
import NIOHTTP1

/// A request and its answer.
struct HTTPExchange {
    private let version: HTTPVersion
    let isHead: Bool
    /// The client waits for a word before it sends the body.
    var asksToContinue: Bool
    /// The connection ends with the answer.
    var isLast: Bool
    var isReceived = false
    var isAnswered = false

    var awaitsContinue: Bool { asksToContinue && !isReceived }

    /// Whether it is not answered, and its answer says nothing about the connection.
    var isOrdinary: Bool { !isAnswered && !isLast && !awaitsContinue && version == .http1_1 }

    init(_ head: HTTPRequestHead) {
        (version, isHead) = (head.version, head.method == .HEAD)
        asksToContinue =
            head.version != .http1_0
            && head.headers[canonicalForm: "expect"].contains { $0.lowercased() == "100-continue" }
        // The decoder may have stopped, or a proxy may see the body end elsewhere (RFC 9112, 6.1).
        isLast =
            !head.isKeepAlive || head.sequel == .mayStop
            || version == .http1_0 && head.headers.contains(name: "transfer-encoding")
    }

    /// Completes the head of the answer and notes whether it is the connection's last.
    mutating func frame(_ head: inout HTTPResponseHead) {
        // A client that was not told to continue may or may not send the body: what comes next cannot be told apart.
        if !head.isKeepAlive || awaitsContinue { isLast = true }
        head.version = version
        if version == .http1_0 {
            // It knows no chunks: an answer without a length ends with the connection.
            if head.status.mayHaveResponseBody, !head.headers.contains(name: "content-length") { isLast = true }
            if !isLast { head.headers.replaceOrAdd(name: "connection", value: "keep-alive") }
        }
        if isLast { head.headers.replaceOrAdd(name: "connection", value: "close") }
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCatalogue
import SynclineFormats
import SynclineHTTPServer
import SynclineServices

/// A client that comes without TLS where it is required is told so in HTTP.
enum PlainRefusal {
    /// Refuses without redirecting, because a client that followed a redirection would go on sending its token in plain
    /// text first.
    static func http(_ request: ByteBuffer, _ channel: any Channel) -> ByteBuffer? {
        guard request.readableBytesView.contains(UInt8(ascii: "\n")) else { return nil }
        let lines = String(buffer: request).split(whereSeparator: \.isNewline)
        let words = lines.first?.split(separator: " ") ?? []
        let host = lines.first { $0.prefix(5).lowercased() == "host:" }?.dropFirst(5).drop(while: \.isWhitespace)
        let address = "https://\(host ?? "HOST:\(channel.localAddress?.port ?? 0)")"
        let path = words.first { $0.hasPrefix("/") } ?? "/"
        var reply = Problem(.tlsRequired, "this port takes TLS only; use \(address)\(path)").reply.stamped()
        reply.set(("Connection", "close"))
        if words.first == "HEAD" { reply.body = ByteBuffer() }
        return reply.bytes
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOHTTP1
import SynclineFormats
import SynclinePrimitives

/// The place at which a client believes the queues to be. Few answers need it, so it is worked out only when asked.
struct Site {
    private static let account = "000000000000"

    private let headers: HTTPHeaders
    private let isEncrypted: Bool
    private let url: String?

    init(_ head: HTTPRequestHead, isEncrypted: Bool, url: String?) {
        (headers, self.isEncrypted, self.url) = (head.headers, isEncrypted, url)
    }

    /// Any sender's `X-Forwarded-Proto` is believed here, because the URL goes only to that sender.
    func url(of queue: Name) -> JSONValue {
        let forwarded = headers[canonicalForm: "x-forwarded-proto"].first?.lowercased()
        let scheme = forwarded == "https" || isEncrypted && forwarded != "http" ? "https" : "http"
        let host = headers[canonicalForm: "host"].first?.prefix(261) ?? "localhost"
        return .string("\(url ?? "\(scheme)://\(host)")/\(Self.account)/\(queue)")
    }

    static func identity(of user: String) -> Fields {
        Fields(
            ("Arn", .string("arn:aws:iam::\(account):user/\(user)")),
            ("UserId", .string(user)),
            ("Account", .string(account))
        )
    }

    /// The trace that the client is in, unless it is too long to be one.
    var trace: String? {
        headers.first(name: "x-amzn-trace-id").flatMap { (1...1_024).contains($0.utf8.count) ? $0 : nil }
    }

    func arn(of queue: Name) -> String {
        let region = headers.first(name: "authorization").flatMap(Signature.init)?.region ?? ""
        return "arn:aws:sqs:\(region.isPlainName ? region : "us-east-1"):\(Self.account):\(queue)"
    }
}

extension Name {
    /// Reads a URL, an ARN or a bare name, and returns nil if SQS does not allow the name.
    init?(address: String) {
        let separator = UInt8(ascii: address.hasPrefix("arn:") ? ":" : "/")
        let bytes = address.utf8.dropLast(address.utf8.last == UInt8(ascii: "/") ? 1 : 0)
        self.init(String(Substring(bytes.lastIndex(of: separator).map { bytes[$0...].dropFirst() } ?? bytes)))
        guard isSQSName else { return nil }
    }

    var isFIFO: Bool { text.hasSuffix(".fifo") }

    var isSQSName: Bool { byteCount <= 80 && Substring(text.utf8.dropLast(isFIFO ? 5 : 0)).isPlainName }
}

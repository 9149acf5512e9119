// SPDX-License-Identifier: Apache-2.0
import Glibc
import NIOCore
import NIOHTTP1
import SynclineFormats
import SynclineHTTPServer
import SynclineSecrets
import SynclineServices

/// An `Authorization` header of AWS Signature Version 4.
struct Signature {
    private static let algorithm = "AWS4-HMAC-SHA256"
    static let toleranceSeconds = 15 * 60

    private(set) var keyID: Substring = ""
    /// The day, the region, the service and `aws4_request`, with slashes between them.
    private(set) var scope: Substring = ""
    private var headerList: Substring = ""
    private var digits: Substring = ""
    private var headerNames: [String] = []
    private var time = ""

    /// Returns nil for a header of another scheme.
    init?(_ header: String) {
        let words = header[...].parts { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: ",") }
        guard words.first == Self.algorithm[...] else { return nil }
        for word in words.dropFirst() {
            guard let (name, value) = word.cut(at: "=") else { continue }
            switch name {
            case "Credential": (keyID, scope) = value.cut(at: "/") ?? (value, "")
            case "SignedHeaders": headerList = value
            case "Signature": digits = value
            default: break
            }
        }
    }

    private var scopeParts: [Substring] { scope.parts { $0 == UInt8(ascii: "/") } }

    var region: Substring? { scopeParts.dropFirst().first }

    static func mismatch(_ text: String) -> SQSError { SQSError(.wrongSignature, text, cause: .wrongToken) }

    /// Checks all that the head alone can show. `now` is in seconds since 1970.
    mutating func check(_ head: HTTPRequestHead, needsTarget: Bool, now: Int) throws {
        headerNames = headerList.parts { $0 == UInt8(ascii: ";") }.map(String.init)
        // Repeated names would let a short head make a long text to hash.
        guard headerNames.count <= head.headers.count + 1,
            zip(headerNames, headerNames.dropFirst()).allSatisfy({ $0 < $1 })
        else {
            throw Self.mismatch("SignedHeaders must name fields of the request, sorted and each once.")
        }
        // With an unsigned target, a request that was overheard could be sent again as another action.
        guard headerNames.contains("host"), !needsTarget || headerNames.contains("x-amz-target") else {
            throw Self.mismatch("SignedHeaders must include host, and with a JSON body also x-amz-target.")
        }
        time = head.headers.first(name: "x-amz-date") ?? head.headers.first(name: "date") ?? ""
        guard let seconds = Self.seconds(time) else {
            throw Self.mismatch("X-Amz-Date must have the form 20250131T235959Z.")
        }
        guard abs(seconds - now) <= Self.toleranceSeconds else {
            // SDKs look for the first two words, and then correct their clocks by the answer's date.
            throw Self.mismatch("Signature expired: \(time) is more than 15 minutes from the node's clock.")
        }
        let parts = scopeParts
        guard parts.count == 4, parts[0].utf8.elementsEqual(time.utf8.prefix(8)), parts[3] == "aws4_request" else {
            throw Self.mismatch(
                "Credential must have the form ID/DAY/REGION/SERVICE/aws4_request, with the day of X-Amz-Date."
            )
        }
    }

    /// Reads a time such as `20250131T235959Z` as seconds since 1970.
    static func seconds(_ time: String) -> Int? {
        guard time.utf8.count == 16, time.hasSuffix("Z"), let (first, second) = time.dropLast().cut(at: "T"),
            first.utf8.count == 8,
            let day = Int32(first), let clock = Int32(second), day > 0, clock >= 0
        else { return nil }
        var parts = tm()
        (parts.tm_year, parts.tm_mon, parts.tm_mday) = (day / 10_000 - 1_900, day / 100 % 100 - 1, day % 100)
        (parts.tm_hour, parts.tm_min, parts.tm_sec) = (clock / 10_000, clock / 100 % 100, clock % 100)
        return timegm(&parts)
    }

    func key(from secret: Secret) -> [UInt8] {
        scopeParts.reduce(Array("AWS4\(secret.revealed)".utf8)) { Cryptography.hmac(Array($1.utf8), key: $0) }
    }

    func matches(_ text: [UInt8], key: [UInt8]) -> Bool {
        Cryptography.areEqual(Array(Cryptography.hmac(text, key: key).hexadecimal.utf8), Array(digits.utf8))
    }

    /// - Precondition: `check` has passed.
    func textToSign(_ head: HTTPRequestHead, _ body: ByteBuffer) -> [UInt8] {
        let (path, query) = head.target
        var request = "\(head.method.rawValue)\n"
        request.reserveCapacity(512)
        request += path.utf8.count == 1 ? "/" : Self.encoded(Array(path.utf8), keeping: "-._~/")
        request += "\n\(Self.canonical(query: query))\n"
        for name in headerNames {
            request += name
            request += ":"
            request += head.headers[name].lazy.map(Self.canonical(value:)).joined(separator: ",")
            request += "\n"
        }
        request += "\n\(headerList)\n"
        request += Cryptography.sha256(Array(buffer: body)).hexadecimal
        return Array(
            "\(Self.algorithm)\n\(time)\n\(scope)\n\(Cryptography.sha256(Array(request.utf8)).hexadecimal)".utf8
        )
    }

    private static func canonical(value: String) -> String {
        value.utf8.contains { $0 <= 0x20 } ? value[...].parts { $0 <= 0x20 }.joined(separator: " ") : value
    }

    private static func canonical(query: Substring) -> String {
        func recoded(_ text: Substring) -> String {
            encoded(PercentEncoding.bytes(text.utf8, plusIsBlank: true) ?? Array(text.utf8), keeping: "-._~")
        }
        let pairs: [(String, String)] = query.parts { $0 == UInt8(ascii: "&") }.map {
            let (name, value) = $0.cut(at: "=") ?? ($0, "")
            return (recoded(name), recoded(value))
        }
        return pairs.sorted { $0 < $1 }.map { "\($0)=\($1)" }.joined(separator: "&")
    }

    private static func encoded(_ bytes: [UInt8], keeping others: String) -> String {
        bytes.map {
            $0.isInName || others.utf8.contains($0) ? String(UnicodeScalar($0)) : "%" + [$0].hexadecimal.uppercased()
        }.joined()
    }
}

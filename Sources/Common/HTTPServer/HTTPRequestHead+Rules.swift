// SPDX-License-Identifier: Apache-2.0
import NIOHTTP1

extension HTTPRequestHead {
    /// The reason why the request must not be carried out, whatever it asks for.
    var refusal: HTTPRefusal? {
        var hosts = 0
        // Most names are told apart by their length, which costs next to nothing.
        for (name, value) in headers {
            switch name.utf8.count {
            case 4 where name.lowercased() == "host":
                hosts += 1
                guard Self.isHost(value) else {
                    return .forbidden("the field Host is not a host with an optional port")
                }
            case 6 where name.lowercased() == "expect":
                guard tokens("expect").allSatisfy({ $0 == "100-continue" }) else { return .unknownExpectation }
            case 13 where name.lowercased() == "content-range" && [.PUT, .POST, .PATCH].contains(method):
                return .forbidden("a part of a body cannot be written; send all of it without Content-Range")
            case 16 where name.lowercased() == "content-encoding":
                guard tokens("content-encoding").allSatisfy({ $0 == "identity" }) else { return .contentCoding }
            case 17 where name.lowercased() == "transfer-encoding":
                let codings = tokens("transfer-encoding")
                guard codings.last == "chunked" else { return .forbidden("the last transfer coding must be chunked") }
                guard codings.count == 1 else { return .transferCoding }
            default: break
            }
        }
        return hosts == 1 || hosts == 0 && version == .http1_0 ? nil : .forbidden("a request needs one field Host")
    }

    /// NIO's decoder stops behind a request for another protocol. With an odd spelling that cannot be told.
    var sequel: RequestDecoding.Sequel {
        guard method != .CONNECT else { return .mayStop }
        guard headers.contains(name: "upgrade") else { return .goesOn }
        let isPlain = headers["connection"].joined().utf8.allSatisfy { $0.isLetterOrDigit || "-, ".utf8.contains($0) }
        return isPlain && tokens("connection").contains("upgrade") && !tokens("upgrade").isEmpty ? .stops : .mayStop
    }

    func tokens(_ name: String) -> [String] {
        headers[canonicalForm: name].map { $0.lowercased() }.filter { !$0.isEmpty }
    }

    private static func isHost(_ value: String) -> Bool {
        let blanks = value.utf8.reversed().prefix { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }.count
        return value.utf8.dropLast(blanks).allSatisfy { $0.isLetterOrDigit || ".:-_[]%~!$&'()*+,;=".utf8.contains($0) }
    }
}

extension UInt8 {
    fileprivate var isLetterOrDigit: Bool { (0x61...0x7a).contains(self | 0x20) || (0x30...0x39).contains(self) }
}

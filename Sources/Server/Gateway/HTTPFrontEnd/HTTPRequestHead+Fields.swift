// SPDX-License-Identifier: Apache-2.0
import NIOHTTP1

extension HTTPRequestHead {
    var preconditions: Preconditions { Preconditions(match: self["if-match"], noneMatch: self["if-none-match"]) }

    /// Joins all values of the field, as if they had been sent as one.
    subscript(name: String) -> String? {
        // The decoder leaves blanks at the end of a value, where they mean nothing.
        let values = headers[name].map { $0.dropLast($0.reversed().prefix { $0 == " " || $0 == "\t" }.count) }
        return values.isEmpty ? nil : values.joined(separator: ", ")
    }

    /// A server must also accept a whole URL here, which clients send to proxies (RFC 9112, 3.2.2).
    var target: (path: Substring, query: Substring) {
        guard uri.utf8.first != UInt8(ascii: "/"), let scheme = uri.firstRange(of: "://") else {
            return HTTPRouteTable.split(uri)
        }
        let rest = uri[scheme.upperBound...].prefix { $0 != "#" }.drop { $0 != "/" && $0 != "?" }
        return HTTPRouteTable.split(rest.first == "/" ? String(rest) : "/" + rest)
    }
}

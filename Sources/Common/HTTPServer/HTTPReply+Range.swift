// SPDX-License-Identifier: Apache-2.0
import NIOCore
package import NIOHTTP1

extension HTTPReply {
    /// Returns the bytes that a GET asks for with `Range`, or nil if that is not one range within the body.
    package func part(for request: HTTPRequestHead) -> HTTPReply? {
        // RFC 9110 prescribes the whole answer in all these cases (13.1.5 and 14.2).
        guard status == 200, request.method == .GET, let range = request["range"],
            range.lowercased().hasPrefix("bytes="),
            request["if-range"].map({ tag in fields.contains { $0 == ("ETag", tag) } }) ?? true
        else { return self }
        let ends = range.dropFirst("bytes=".count).split(separator: "-", omittingEmptySubsequences: false)
        guard ends.count == 2, ends.joined().allSatisfy({ $0.isASCII && $0.isNumber }), ends != ["", ""] else {
            return nil
        }
        let (size, from, to) = (body.readableBytes, Int(ends[0]) ?? .max, Int(ends[1]) ?? .max)
        let (first, last) = ends[0].isEmpty ? (max(0, size - to), size - 1) : (from, min(to, size - 1))
        guard first <= last, let bytes = body.getSlice(at: body.readerIndex + first, length: last - first + 1) else {
            return nil
        }
        var part = self
        (part.status, part.body) = (206, bytes)
        part.set(("Content-Length", String(bytes.readableBytes)))
        part.set(("Content-Range", "bytes \(first)-\(last)/\(size)"))
        return part
    }
}

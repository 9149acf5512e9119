// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclineTestSupport

/// A blocking connection to a current Redis or Valkey of its own.
final class RedisConnection {
    private let server: RedisProcess
    private let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    private var input: ArraySlice<UInt8> = []

    init(isValkey: Bool) throws {
        server = try RedisProcess.control(isValkey: isValkey)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(server.port).bigEndian
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        let status = withUnsafeBytes(of: address) {
            connect(descriptor, $0.assumingMemoryBound(to: sockaddr.self).baseAddress, socklen_t($0.count))
        }
        guard status == 0 else { throw TestFailure("Redis takes no connection.") }
    }

    deinit { close(descriptor) }

    /// Returns the reply in the form of `Lines`. No word may contain a line break.
    @discardableResult
    func run(_ words: [String]) throws -> [String] {
        let request = "*\(words.count)\r\n" + words.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined()
        send(descriptor, request, request.utf8.count, Int32(MSG_NOSIGNAL))
        var lines: [String] = []
        var expected = 1
        while lines.count < expected {
            let first = try line()
            if "*~%".contains(first.first!) {
                expected += max(0, Int(first.dropFirst())!) * (first.first == "%" ? 2 : 1)
            }
            lines.append(first == "$-1" ? "_" : first.first == "$" ? try "$" + line() : first)
        }
        return lines
    }

    private func line() throws -> String {
        while true {
            if let end = input.firstIndex(of: UInt8(ascii: "\n")) {
                defer { input = input[(end + 1)...] }
                return String(decoding: input[..<(end - 1)], as: UTF8.self)
            }
            let more = [UInt8](unsafeUninitializedCapacity: 16_384) {
                $1 = max(0, read(descriptor, $0.baseAddress, $0.count))
            }
            guard !more.isEmpty else { throw TestFailure("Redis has closed the connection.") }
            input = (Array(input) + more)[...]
        }
    }
}

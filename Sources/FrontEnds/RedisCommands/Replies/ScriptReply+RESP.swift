// SPDX-License-Identifier: Apache-2.0
import NIOCore
package import SynclineRESP
package import SynclineScriptCore

/// Gathers the answer to one command of a script.
struct ScriptReplyBuilder: ReplySink {
    let isRESP3: Bool
    private(set) var reply = ScriptReply.null
    private var open: [(elements: [ScriptReply], count: Int, make: ([ScriptReply]) -> ScriptReply)] = []

    init(isRESP3: Bool) { self.isRESP3 = isRESP3 }

    mutating func simple(_ text: StaticString) { add(.status(text.description)) }
    mutating func error(_ message: String) { add(.error(message)) }
    mutating func integer(_ value: Int) { add(.integer(Int64(value))) }
    mutating func bulk(_ bytes: [UInt8]) { add(.bulk(bytes)) }
    mutating func null() { add(.null) }
    mutating func nullArray() { add(.null) }
    mutating func bulk(_ bytes: UnsafeRawBufferPointer) { add(.bulk(Array(bytes))) }
    mutating func array(_ count: Int) { begin(count, as: ScriptReply.array) }
    mutating func set(_ count: Int) { begin(count, as: ScriptReply.set) }
    mutating func map(_ count: Int) { begin(2 * count, as: ScriptReply.map) }

    mutating func double(digits: [UInt8]) {
        add(isRESP3 ? .double(Double(String(decoding: digits, as: UTF8.self)) ?? .nan) : .bulk(digits))
    }

    private mutating func begin(_ count: Int, as make: @escaping ([ScriptReply]) -> ScriptReply) {
        if count == 0 { add(make([])) } else { open.append(([], count, make)) }
    }

    private mutating func add(_ value: ScriptReply) {
        guard let last = open.indices.last else { return reply = value }
        open[last].elements.append(value)
        if open[last].elements.count == open[last].count, let full = open.popLast() { add(full.make(full.elements)) }
    }
}

extension RESPWriter: ReplySink {
    package var isRESP3: Bool { version == .three }

    package mutating func nullArray() { buffer.writeStaticString(isRESP3 ? "_\r\n" : "*-1\r\n") }

    package mutating func write(_ reply: ScriptReply) { for element in begin(reply) { write(element) } }

    /// Writes the reply without its elements, and returns those.
    package mutating func begin(_ reply: ScriptReply) -> [ScriptReply] {
        switch reply {
        case .null: null()
        case .integer(let value): integer(Int(value))
        case .bulk(let bytes): bulk(bytes)
        case .status(let text): simple(text)
        case .error(let line): error(line)
        case .bool(let value): bool(value)
        case .double(let value): double(digits: ScriptReply.digits(of: value))
        case .bigNumber(let digits):
            if version == .three { written(Array("(\(digits)\r\n".utf8)) } else { bulk(digits) }
        case .verbatim(_, let bytes) where version != .three: bulk(bytes)
        case .verbatim(let format, let bytes):
            let text = Array("\(format):".utf8) + bytes
            written(Array("=\(text.count)\r\n".utf8) + text + Array("\r\n".utf8))
        case .array(let elements), .set(let elements), .map(let elements):
            switch reply {
            case .map: map(elements.count / 2)
            case .set: set(elements.count)
            default: array(elements.count)
            }
            return elements
        }
        return []
    }
}

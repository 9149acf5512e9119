// SPDX-License-Identifier: Apache-2.0
import SynclineRESP
import SynclineScriptCore

/// The answers of the cache go to a client's connection or to a script.
protocol ReplySink {
    mutating func simple(_ text: StaticString)
    mutating func error(_ message: String)
    mutating func integer(_ value: Int)
    mutating func bulk(_ bytes: [UInt8])
    mutating func null()
    /// Begins an array, and `count` values must follow.
    mutating func array(_ count: Int)
}

/// Gathers the answer to one command of a script.
struct ScriptReplyBuilder: ReplySink {
    private(set) var reply = ScriptReply.null
    private var open: [(elements: [ScriptReply], count: Int)] = []

    mutating func simple(_ text: StaticString) { add(.status(text.description)) }
    mutating func error(_ message: String) { add(.error(message)) }
    mutating func integer(_ value: Int) { add(.integer(Int64(value))) }
    mutating func bulk(_ bytes: [UInt8]) { add(.bulk(bytes)) }
    mutating func null() { add(.null) }
    mutating func array(_ count: Int) { if count == 0 { add(.array([])) } else { open.append(([], count)) } }

    private mutating func add(_ value: ScriptReply) {
        guard let last = open.indices.last else { return reply = value }
        open[last].elements.append(value)
        if open[last].elements.count == open[last].count { add(.array(open.removeLast().elements)) }
    }
}

extension RESPWriter: ReplySink {
    mutating func write(_ reply: ScriptReply) { for element in begin(reply) { write(element) } }

    /// Writes the reply without its elements, and returns those.
    mutating func begin(_ reply: ScriptReply) -> [ScriptReply] {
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

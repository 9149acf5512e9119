// SPDX-License-Identifier: Apache-2.0

/// Turns what a script has returned into a reply. One table or string may be in it many times, so the memory limit of
/// the run does not bound it.
struct ReplyBuilder {
    private let lua: ScriptMachine
    private var valueCount = 0
    private var byteCount = 0

    init(_ lua: ScriptMachine) { self.lua = lua }

    mutating func reply(for value: Value, depth: Int = 0) throws -> ScriptReply {
        valueCount += 1
        guard valueCount <= ScriptLimits.replyValues else {
            throw Fault.fatal("the reply of a script may have at most \(ScriptLimits.replyValues) values")
        }
        try lua.requireProgress()
        switch value {
        case .number(let number): return .integer(Int64(Numbers.signed(number)))
        case .string(let id): return try .bulk(bytes(id))
        case .bool(let truth): return lua.respVersion == 3 ? .bool(truth) : truth ? .integer(1) : .null
        case .table(let table):
            guard depth < ScriptLimits.replyDepth else { return .error("ERR reached lua stack limit") }
            if !lua.tables[table].nodes.isEmpty, let reply = try taggedReply(for: value, depth: depth) { return reply }
            var items: [ScriptReply] = []
            while case let item = lua.rawGet(table, .integer(items.count + 1)), !item.isNil {
                items.append(try reply(for: item, depth: depth + 1))
            }
            return .array(items)
        default: return .null
        }
    }

    private mutating func bytes(_ id: StringID) throws -> [UInt8] {
        byteCount += lua.strings[id].count
        guard byteCount <= lua.memoryLimit else {
            throw Fault.fatal("the reply of a script may have at most \(lua.memoryLimit) bytes")
        }
        return lua.strings[id]
    }

    /// What a table stands for if it has one of the fields that name a type.
    private mutating func taggedReply(for value: Value, depth: Int) throws -> ScriptReply? {
        if case .string(let id) = lua.field(.err, of: value) { return try .error(bytes(id).line) }
        if case .string(let id) = lua.field(.ok, of: value) { return try .status(bytes(id).line) }
        if case .number(let number) = lua.field(.double, of: value) { return .double(number) }
        if case .string(let id) = lua.field(.bigNumber, of: value) { return try .bigNumber(bytes(id).line) }
        let verbatim = lua.field(.verbatim, of: value)
        if case .string(let format) = lua.field(.format, of: verbatim),
            case .string(let id) = lua.field(.string, of: verbatim)
        {
            let letters = lua.strings[format].prefix(3).beforeZero.map { $0 < 128 ? $0 : UInt8(ascii: "?") }
            return try .verbatim(format: (letters + "   ".utf8).prefix(3).line, bytes(id))
        }
        for word in [Word.map, .set] {
            guard case .table(let table) = lua.field(word, of: value) else { continue }
            var (items, position) = ([ScriptReply](), 0)
            while let entry = lua.entry(of: table, from: &position) {
                items.append(try reply(for: entry.key, depth: depth + 1))
                if word == .map { items.append(try reply(for: entry.value, depth: depth + 1)) }
            }
            return word == .map ? .map(items) : .set(items)
        }
        return nil
    }
}

// SPDX-License-Identifier: Apache-2.0

/// The conversions between the answers of commands and the values of Lua.
extension ScriptMachine {
    /// Ends `redis.call` or `redis.pcall`.
    func receive(_ reply: ScriptReply, raisesErrors: Bool) throws {
        let value = try value(for: reply)
        if raisesErrors, case .error = reply { throw Fault.raised(value) }
        try push(value)
    }

    /// A table with one field, such as `{ok = "OK"}`.
    func wrap(_ value: Value, as word: Word) throws -> Value {
        let table = try makeTable(fields: 1)
        try rawSet(table, library[word], value)
        return .table(table)
    }

    private func value(for reply: ScriptReply) throws -> Value {
        let isModern = respVersion == 3
        switch reply {
        case .null: return isModern ? .none : .bool(false)
        case .integer(let number): return .number(Double(number))
        case .bulk(let bytes): return try makeString(bytes)
        case .status(let text): return try wrap(makeString(text), as: .ok)
        case .error(let text): return try wrap(makeString(text), as: .err)
        case .bool(let truth): return isModern ? .bool(truth) : .integer(truth ? 1 : 0)
        case .double(let number):
            return try isModern ? wrap(.number(number), as: .double) : makeString(Numbers.text(number, precision: 17))
        case .bigNumber(let digits): return try isModern ? wrap(makeString(digits), as: .bigNumber) : makeString(digits)
        case .verbatim(let format, let bytes):
            guard isModern else { return try makeString(bytes) }
            let table = try makeTable()
            try rawSet(table, library[.string], makeString(bytes))
            try rawSet(table, library[.format], makeString(format))
            return try wrap(.table(table), as: .verbatim)
        case .map(let items) where isModern:
            let table = try makeTable()
            for index in stride(from: 1, to: items.count, by: 2) {
                try rawSet(table, value(for: items[index - 1]), value(for: items[index]))
            }
            return try wrap(.table(table), as: .map)
        case .set(let items) where isModern:
            let table = try makeTable()
            for item in items { try rawSet(table, value(for: item), .bool(true)) }
            return try wrap(.table(table), as: .set)
        case .array(let items), .map(let items), .set(let items): return try makeArray(items, value(for:))
        }
    }

    /// What the script has returned. A table may be in it many times, so the reply has a memory limit of its own.
    func reply(for value: Value) throws -> ScriptReply {
        fuel = memoryLimit / Self.replyBytesPerStep
        return try reply(for: value, depth: 0)
    }

    /// The conversion cannot pause, so its bytes and its steps come out of one budget.
    private static let replyBytesPerStep = 8

    private func reply(for value: Value, depth: Int) throws -> ScriptReply {
        fuel -= 8
        guard fuel > 0 else { throw Fault.fatal("the reply of the script needs more than \(memoryLimit) bytes") }
        switch value {
        case .number(let number): return .integer(Int64(Numbers.signed(number)))
        case .string(let id): return .bulk(replyBytes(id))
        case .bool(let truth): return respVersion == 3 ? .bool(truth) : truth ? .integer(1) : .null
        case .table(let table):
            guard depth < ScriptLimits.replyDepth else { return .error("ERR reached lua stack limit") }
            if !tables[table].nodes.isEmpty, let reply = try taggedReply(for: value, depth: depth) { return reply }
            var items: [ScriptReply] = []
            while case let item = rawGet(table, .integer(items.count + 1)), !item.isNil {
                items.append(try reply(for: item, depth: depth + 1))
            }
            return .array(items)
        default: return .null
        }
    }

    private func replyBytes(_ id: StringID) -> [UInt8] {
        fuel -= strings[id].count / Self.replyBytesPerStep
        return strings[id]
    }

    /// What a table stands for if it has one of the fields that name a type.
    private func taggedReply(for value: Value, depth: Int) throws -> ScriptReply? {
        if case .string(let id) = field(.err, of: value) { return .error(replyBytes(id).line) }
        if case .string(let id) = field(.ok, of: value) { return .status(replyBytes(id).line) }
        if case .number(let number) = field(.double, of: value) { return .double(number) }
        if case .string(let id) = field(.bigNumber, of: value) { return .bigNumber(replyBytes(id).line) }
        let verbatim = field(.verbatim, of: value)
        if case .string(let format) = field(.format, of: verbatim), case .string(let id) = field(.string, of: verbatim)
        {
            let letters = strings[format].prefix(3).beforeZero.map { $0 < 128 ? $0 : UInt8(ascii: "?") }
            return .verbatim(format: (letters + "   ".utf8).prefix(3).line, replyBytes(id))
        }
        for word in [Word.map, .set] {
            guard case .table(let table) = field(word, of: value) else { continue }
            var (items, position) = ([ScriptReply](), 0)
            while let entry = entry(of: table, from: &position) {
                items.append(try reply(for: entry.key, depth: depth + 1))
                if word == .map { items.append(try reply(for: entry.value, depth: depth + 1)) }
            }
            return word == .map ? .map(items) : .set(items)
        }
        return nil
    }
}

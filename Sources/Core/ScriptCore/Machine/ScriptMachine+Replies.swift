// SPDX-License-Identifier: Apache-2.0

/// How the answer of a command becomes a value of Lua.
extension ScriptMachine {
    /// Ends `redis.call` or `redis.pcall`.
    func receive(_ reply: ScriptReply, raisesErrors: Bool) throws {
        if case .array(let items) = reply, !items.isEmpty { return try receive(items) }
        let value = try value(for: reply)
        if raisesErrors, case .error = reply { throw Fault.raised(value) }
        try push(value)
    }

    /// An array may have many large values, also in the arrays inside of it, so the run can pause after each.
    private func receive(_ items: [ScriptReply]) throws {
        var level = (table: try makeTable(items: Table.nodeCount(for: items.count)), rest: items[...])
        var outerLevels: [(table: Handle, rest: ArraySlice<ScriptReply>)] = []
        try push(.table(level.table))
        try work { machine in
            let (table, index) = (level.table, level.rest.startIndex)
            let value: Value
            switch level.rest.popFirst() {
            case nil:
                guard let outer = outerLevels.popLast() else { return true }
                level = outer
                return false
            case .array(let inner):
                outerLevels.append(level)
                level = (try machine.makeTable(items: Table.nodeCount(for: inner.count)), inner[...])
                value = .table(level.table)
            case let item?: value = try machine.value(for: item)
            }
            machine.tables[table].array[index] = value
            return false
        }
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
            return try isModern ? wrap(.number(number), as: .double) : makeString(ScriptReply.digits(of: number))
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
}

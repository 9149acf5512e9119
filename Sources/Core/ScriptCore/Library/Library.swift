// SPDX-License-Identifier: Apache-2.0

/// The strings that the machine itself looks for in tables.
enum Word: Int {
    case ok, err, double, bigNumber, verbatim, format, string, map, set
    case index, newindex, call, concat, add, sub, mul, div, mod, pow, unm, eq, lt, le, tostring, metatable

    /// In the order of the cases.
    fileprivate static let texts = """
        ok err double big_number verbatim_string format string map set \
        __index __newindex __call __concat __add __sub __mul __div __mod __pow __unm __eq __lt __le __tostring \
        __metatable
        """
}

/// What the machine knows about its permanent objects.
struct Library {
    typealias Functions = KeyValuePairs<String, Native.Body>

    var globals: Handle = 0
    var stringMetatable: Handle = 0
    /// The names `KEYS` and `ARGV`.
    var keys = Value.none
    var arguments = Value.none
    /// What `pairs` and `ipairs` return.
    var nextPair = Value.none
    var nextItem = Value.none
    fileprivate var words: [Value] = []
    fileprivate var prelude: [Value] = []

    subscript(word: Word) -> Value { words[word.rawValue] }
    subscript(function: Prelude.Function) -> Value { prelude[function.rawValue] }
}

extension ScriptMachine {
    func installLibraries() throws {
        stack = [Value](repeating: .none, count: Self.keptSlots)
        collectionThreshold = .max
        library.words = try Word.texts.split(separator: " ").map { try makeString(String($0)) }
        (library.keys, library.arguments) = (try makeString("KEYS"), try makeString("ARGV"))
        library.nextPair = native(BaseLibrary.next)
        library.nextItem = native(BaseLibrary.nextItem)

        let string = try module(StringLibrary.functions)
        let redis = try module(RedisLibrary.functions, RedisLibrary.constants(self))
        let json = try module(JSONLibrary.functions, [("null", .null)])
        let modules: [(String, Value)] = [
            ("string", string), ("table", try module(TableLibrary.functions)),
            ("math", try module(MathLibrary.functions, [("pi", .number(.pi)), ("huge", .number(.infinity))])),
            ("bit", try module(BitLibrary.functions)), ("struct", try module(StructLibrary.functions)),
            ("cjson", json), ("cmsgpack", try module(MessagePackLibrary.functions)), ("redis", redis),
            ("server", redis),
        ]
        let others = [("_VERSION", try makeString("Lua 5.1")), ("KEYS", .bool(false)), ("ARGV", .bool(false))]
        guard case .table(let globals) = try module(BaseLibrary.functions, modules + others),
            case .table(let guardian) = try wrap(native(BaseLibrary.missingGlobal), as: .index),
            case .table(let methods) = try wrap(string, as: .index)
        else { preconditionFailure("A module is a table.") }
        try rawSet(globals, makeString("_G"), .table(globals))
        tables[globals].metatable = guardian
        (library.globals, library.stringMetatable) = (globals, methods)

        stack[0] = try load(Prelude.chunk)
        stack[1] = native(PatternLibrary.search, isHelper: true)
        try call(at: 0, count: 1, to: Destination(slot: 0, count: Destination.all))
        fuel = .max
        try execute()
        library.prelude = Array(stack[..<top])
        for index in tables.objects.indices { tables.objects[index].isReadOnly = true }
    }

    private func native(_ body: @escaping Native.Body, isHelper: Bool = false) -> Value {
        natives.append(Native(body: body, isHelper: isHelper))
        return .native(Handle(natives.count - 1))
    }

    private func module(_ functions: Library.Functions, _ values: [(String, Value)] = []) throws -> Value {
        let table = try makeTable(fields: functions.count + values.count)
        for (name, body) in functions { try rawSet(table, makeString(name), native(body)) }
        for (name, value) in values { try rawSet(table, makeString(name), value) }
        return .table(table)
    }
}

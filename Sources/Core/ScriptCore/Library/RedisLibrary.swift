// SPDX-License-Identifier: Apache-2.0

enum RedisLibrary {
    static var functions: Library.Functions {
        [
            "call": { try command($0, raisesErrors: true) }, "pcall": { try command($0, raisesErrors: false) },
            "error_reply": errorReply, "status_reply": statusReply, "sha1hex": digest, "log": log,
            "setresp": setProtocol,
            // The effects of a script are always replicated, and there is no debugger.
            "set_repl": setReplication, "replicate_commands": { try $0.push(.bool(true)) },
            "breakpoint": { try $0.push(.bool(false)) }, "debug": { _ in },
        ]
    }

    /// The version is the one that `INFO` gives.
    static func constants(_ lua: ScriptMachine) throws -> [(String, Value)] {
        let numbers = [
            ("LOG_DEBUG", 0), ("LOG_VERBOSE", 1), ("LOG_NOTICE", 2), ("LOG_WARNING", 3), ("REPL_NONE", 0),
            ("REPL_AOF", 1), ("REPL_SLAVE", 2), ("REPL_REPLICA", 2), ("REPL_ALL", 3), ("REDIS_VERSION_NUM", 0x07_02_04),
        ]
        return try numbers.map { ($0, .integer($1)) } + [("REDIS_VERSION", lua.makeString("7.2.4"))]
    }

    private static func failure(_ message: String, _ lua: ScriptMachine) throws -> Fault {
        .raised(try lua.wrap(lua.makeString("ERR \(message)"), as: .err))
    }

    private static func command(_ lua: ScriptMachine, raisesErrors: Bool) throws {
        var command = Command(raisesErrors: raisesErrors)
        command.words.reserveCapacity(lua.argumentCount)
        // Most commands are complete before the steps are used up, and those need no closure.
        repeat { if try command.advance(lua) { return } } while lua.fuel > 0
        var rest = consume command
        try lua.work { try rest.advance($0) }
    }

    /// The only argument, if it is a string. Otherwise the function has returned an error reply.
    private static func onlyString(_ lua: ScriptMachine) throws -> [UInt8]? {
        if lua.argumentCount == 1, case .string(let id) = lua[1] { return lua.strings[id] }
        try lua.receive(.error("ERR wrong number or type of arguments"), raisesErrors: false)
        return nil
    }

    private static func statusReply(_ lua: ScriptMachine) throws {
        if try onlyString(lua) != nil { try lua.push(lua.wrap(lua[1], as: .ok)) }
    }

    /// The first word is the code. A text of one word gets the code `ERR`.
    private static func errorReply(_ lua: ScriptMachine) throws {
        guard var text = try onlyString(lua)?.beforeZero else { return }
        lua.spend(onBytes: text.count)
        if text[padded: 0] == "-" { text.removeFirst() }
        var code = Array("ERR".utf8)
        if let space = text.firstIndex(of: UInt8(ascii: " ")) {
            (code, text) = (Array(text[..<space]), text[(space + 1)...])
        }
        text = text.drop(while: \.isLineBreak)
        while text.last?.isLineBreak == true { text.removeLast() }
        try lua.push(lua.wrap(lua.makeString(code + [UInt8(ascii: " ")] + text), as: .err))
    }

    private static func digest(_ lua: ScriptMachine) throws {
        guard lua.argumentCount == 1 else { throw try failure("wrong number of arguments", lua) }
        let message = lua.asBytes(lua[1]) ?? []
        var hash = SHA1()
        try lua.work { lua in
            lua.fuel -= SHA1.blockSize
            if hash.absorbBlock(of: message) { return false }
            try lua.push(hash.finish(message))
            return true
        }
    }

    private static func log(_ lua: ScriptMachine) throws {
        guard lua.argumentCount >= 2 else { throw try failure("redis.log() requires two arguments or more.", lua) }
        guard let level = lua.asNumber(lua[1]).map(Numbers.signed) else {
            throw try failure("First argument must be a number (log level).", lua)
        }
        guard (0...3).contains(level) else { throw try failure("Invalid log level.", lua) }
        var message: [UInt8] = []
        for position in 2...lua.argumentCount where message.count < ScriptLimits.message {
            guard let bytes = lua.asBytes(lua[position]) else { continue }
            if position > 2 { message.add(" ") }
            message += bytes.prefix(ScriptLimits.message)
        }
        lua.event = .log(level: level, message: message.line)
    }

    private static func onlyNumber(of function: String, _ lua: ScriptMachine) throws -> Int {
        guard lua.argumentCount == 1 else { throw try failure("redis.\(function)() requires one argument.", lua) }
        return Numbers.signed(lua.asNumber(lua[1]) ?? 0)
    }

    private static func setProtocol(_ lua: ScriptMachine) throws {
        let version = try onlyNumber(of: "setresp", lua)
        guard version == 2 || version == 3 else { throw try failure("RESP version must be 2 or 3.", lua) }
        lua.respVersion = version
    }

    private static func setReplication(_ lua: ScriptMachine) throws {
        guard (0...3).contains(try onlyNumber(of: "set_repl", lua)) else {
            throw try failure("Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.", lua)
        }
    }
}

/// The words of a command, which are gathered one at a time because writing many numbers takes long.
private struct Command {
    let raisesErrors: Bool
    var words: [[UInt8]] = []
    var size = 0

    mutating func advance(_ lua: ScriptMachine) throws -> Bool {
        func refuse(_ message: String) throws -> Bool {
            try lua.receive(.error("ERR \(message)"), raisesErrors: raisesErrors)
            return true
        }
        guard lua.argumentCount > 0 else {
            return try refuse("Please specify at least one argument for this redis lib call")
        }
        switch lua[words.count + 1] {
        case .string(let id): words.append(lua.strings[id])
        case .number(let number):
            words.append(Numbers.argument(number))
            lua.fuel -= number == number.rounded() && abs(number) < 1e14 ? Cost.allocation : Cost.conversion
        default: return try refuse("Lua redis lib command arguments must be strings or integers")
        }
        size += StringTable.Entry.overhead + words[words.count - 1].count
        // One string may be there many times, and whoever carries the command out copies each.
        guard size <= lua.memoryLimit else {
            throw Fault.fatal("a command of the script needs more than \(lua.memoryLimit) bytes")
        }
        lua.fuel -= 1
        guard words.count == lua.argumentCount else { return false }
        lua.event = .call(words)
        lua.pending = .command(raisesErrors: raisesErrors)
        return true
    }
}

// SPDX-License-Identifier: Apache-2.0

extension ScriptMachine {
    func line(of frame: Frame) -> Int32 {
        chunks[frame.chunk].chunk.lines[max(frame.next - 1, closures[frame.closure].prototype.start)]
    }

    /// The beginning of a message about the running function (level 1), its caller (level 2), and so on.
    func position(level: Int) -> String {
        var remaining = level - 1
        for frame in frames.reversed() {
            if remaining < 0 { break }
            if remaining == 0 {
                return frame.isBuiltIn ? "" : "\(chunks[frame.chunk].chunk.title()):\(line(of: frame)): "
            }
            remaining -= 1 + frame.tailCalls
            fuel -= 1
        }
        return ""
    }

    /// An error with the line that is running, or that has called the running library function.
    func error(_ message: String) -> any Error {
        plainError(position(level: nativeCall.isRunning && nativeCall.isHelper ? 2 : 1) + message)
    }

    /// An error of an operation on a table. As in Lua, it has no line when a library function has caused it.
    func tableError(_ message: String) -> any Error { nativeCall.isRunning ? plainError(message) : error(message) }

    func plainError(_ message: String) -> any Error {
        do { return Fault.raised(try makeString(message)) } catch { return error }
    }

    /// What the running instruction calls the value in one of its registers.
    func name(ofRegister register: Int) -> (kind: Name.Kind, text: String)? {
        guard let frame = frames.last, !frame.isBuiltIn else { return nil }
        return chunks[frame.chunk].chunk.name(of: register, at: frame.next - 1)
    }

    func typeError(_ action: String, _ value: Value, register: Int) -> any Error {
        guard let (kind, text) = name(ofRegister: register) else {
            return error("attempt to \(action) a \(value.typeName) value")
        }
        return error("attempt to \(action) \(kind.rawValue) '\(text)' (a \(value.typeName) value)")
    }

    /// Lets the innermost protected call return false and the error. Returns false if there is none.
    func catchError(_ error: Value) -> Bool {
        fuel -= Cost.error
        nativeCall.isRunning = false
        let (pcall, attempt) = (library[.pcall], library[.attempt])
        let index = frames.lastIndex { .closure($0.closure) == pcall || .closure($0.closure) == attempt }
        guard let index else { return false }
        let frame = frames[index]
        closeUpvalues(from: frame.base)
        frames.removeSubrange(index...)
        // The `pcall` of Redis 7 gives the text of an error reply, because older scripts expect a string.
        let text = .closure(frame.closure) == pcall ? field(.err, of: error) : .none
        stack[frame.base] = .bool(false)
        stack[frame.base + 1] = text.isText ? text : error
        do {
            try deliver(from: frame.base, count: 2, to: frame.destination)
        } catch {
            pending = .failure(error)
        }
        return true
    }

    func describe(uncaught error: Value) -> String {
        guard case .table = error else { return "ERR \(display(error).line)" }
        return asBytes(field(.err, of: error))?.line ?? "ERR unknown error"
    }
}

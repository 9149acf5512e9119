// SPDX-License-Identifier: Apache-2.0

/// A collection of garbage by marking and sweeping. It begins between instructions, when every value in use can be
/// reached from the stack. The script is paused until it ends, so writes need no barrier.
struct Collector: Chore {
    private enum Phase { case stack, objects, strings, tables, closures, upvalues, chunks, done }

    private var phase = Phase.stack
    /// The next place in the list or the table that is being searched.
    private var position = 0
    private var table: Handle?
    private var unsearched: [Value] = []
    private var liveBytes = 0
    /// The constants of the chunks in use move here. One list for all chunks spares each run an allocation.
    private var liveConstants: [Value]
    /// The constants of the chunk that was found last, as far as they have yet to move.
    private var unmoved = 0..<0

    init(_ lua: ScriptMachine) {
        liveConstants = Array(lua.constants[..<lua.chunks[0].chunk.constants.count])
        lua.strings.pool.clearMarks()
        lua.tables.clearMarks()
        lua.closures.clearMarks()
        lua.upvalues.clearMarks()
        lua.chunks.clearMarks()
        for frame in lua.frames { mark(.closure(frame.closure), lua) }
        for name in [lua.library.keys, lua.library.arguments] { mark(lua.rawGet(lua.library.globals, name), lua) }
        for handle in lua.openUpvalues { _ = lua.upvalues.mark(handle) }
        lua.fuel -= lua.frames.count + lua.openUpvalues.count + lua.strings.bucketCount / 16
    }

    mutating func advance(_ lua: ScriptMachine) -> Bool {
        switch phase {
        case .stack:
            // What stands above the used slots is cleared, because a later collection may look at it.
            let end = max(lua.top, lua.frames.last?.end ?? 1)
            for slot in take(of: lua.stack.count, lua) {
                if slot < end { mark(lua.stack[slot], lua) } else { lua.stack[slot] = .none }
            }
            if position == 0 { phase = .objects }
        case .objects:
            let floor = lua.fuel - ScriptLimits.piece
            while phase == .objects, lua.fuel > floor { search(lua) }
        case .strings: if lua.strings.sweep(counting: &liveBytes, fuel: &lua.fuel) { phase = .tables }
        case .tables: if lua.tables.sweep(counting: &liveBytes, fuel: &lua.fuel) { phase = .closures }
        case .closures: if lua.closures.sweep(counting: &liveBytes, fuel: &lua.fuel) { phase = .upvalues }
        case .upvalues: if lua.upvalues.sweep(counting: &liveBytes, fuel: &lua.fuel) { phase = .chunks }
        case .chunks:
            if lua.chunks.sweep(counting: &liveBytes, fuel: &lua.fuel) {
                phase = .done
            } else {
                // A chunk has many arrays to free, where other objects have one or two.
                lua.fuel -= ScriptLimits.piece * Cost.allocation
            }
        case .done:
            lua.finishCollection(liveBytes: liveBytes, liveConstants: liveConstants)
            return true
        }
        return false
    }

    /// Returns the next piece of a list. The position is 0 again after the last.
    private mutating func take(of count: Int, _ lua: ScriptMachine) -> Range<Int> {
        let piece = position..<min(position + ScriptLimits.piece, count)
        position = piece.upperBound == count ? 0 : piece.upperBound
        lua.fuel -= 1 + piece.count / 2
        return piece
    }

    private mutating func search(_ lua: ScriptMachine) {
        if let handle = table {
            let table = lua.tables[handle]
            for index in take(of: table.placeCount, lua) {
                if index < table.array.count {
                    mark(table.array[index], lua)
                } else if case let node = table.nodes[index - table.array.count], !node.value.isNil {
                    mark(node.key, lua)
                    mark(node.value, lua)
                }
            }
            if position == 0 { self.table = nil }
            return
        }
        guard unmoved.isEmpty else { return moveConstants(lua) }
        switch unsearched.popLast() {
        case .table(let handle):
            if let metatable = lua.tables[handle].metatable { mark(.table(metatable), lua) }
            table = handle
        case .closure(let handle):
            for upvalue in lua.closures[handle].upvalues where lua.upvalues.mark(upvalue) {
                mark(lua.upvalues[upvalue].value, lua)
            }
            lua.fuel -= 1 + lua.closures[handle].upvalues.count
            let chunk = lua.closures[handle].chunk
            guard lua.chunks.mark(chunk) else { return }
            let start = exchange(&lua.chunks[chunk].constants, with: liveConstants.count)
            unmoved = start..<start + lua.chunks[chunk].chunk.constants.count
        default:
            lua.strings.beginSweep()
            phase = .strings
        }
    }

    private mutating func moveConstants(_ lua: ScriptMachine) {
        let piece = lua.constants[unmoved.prefix(ScriptLimits.piece)]
        for constant in piece { mark(constant, lua) }
        liveConstants.reserveAhead(piece.count)
        liveConstants += piece
        unmoved.removeFirst(piece.count)
        lua.fuel -= 1 + piece.count / 2
    }

    private mutating func mark(_ value: Value, _ lua: ScriptMachine) {
        switch value {
        case .string(let id): _ = lua.strings.pool.mark(id.handle)
        case .table(let handle): if lua.tables.mark(handle) { unsearched.append(value) }
        case .closure(let handle): if lua.closures.mark(handle) { unsearched.append(value) }
        default: break
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

extension ScriptMachine {
    /// Begins a call of the value in a slot with the values after it. A library function usually ends it too.
    func call(at slot: Int, count: Int, to destination: Destination) throws {
        let count = try resolveCallee(at: slot, count: count)
        guard case .native(let handle) = stack[slot] else { return try enter(at: slot, count: count, to: destination) }
        let native = natives[Int(handle)]
        nativeCall = NativeCall(
            isRunning: true,
            isHelper: native.isHelper,
            callee: slot,
            count: count,
            destination: destination
        )
        top = slot + 1 + count
        try native.body(self)
        try finishNative()
    }

    /// Hands over the results of the library function, unless it has to wait.
    func finishNative() throws {
        guard case .nothing = pending else { return }
        nativeCall.isRunning = false
        if let successor = nativeCall.successor {
            stack[nativeCall.callee] = successor
            return try enter(at: nativeCall.callee, count: nativeCall.count, to: nativeCall.destination)
        }
        let first = nativeCall.callee + 1 + nativeCall.count
        try deliver(from: first, count: top - first, to: nativeCall.destination)
    }

    func tailCall(at slot: Int, count: Int, from frame: Frame) throws {
        let count = try resolveCallee(at: slot, count: count)
        // The frame stays for a library function, whose errors name its line.
        guard case .closure(let handle) = stack[slot], closures[handle].chunk != 0 else {
            return try call(at: slot, count: count, to: Destination(slot: slot, count: Destination.all))
        }
        closeUpvalues(from: frame.base)
        for offset in 0...count { stack[frame.callee + offset] = stack[slot + offset] }
        fuel -= count
        frames.removeLast()
        try enter(at: frame.callee, count: count, to: frame.destination)
        frames[frames.count - 1].tailCalls = frame.tailCalls + 1
    }

    /// Calls a metamethod above the registers of the running function.
    func call(_ function: Value, with first: Value, _ second: Value, _ third: Value? = nil, to destination: Destination)
        throws
    {
        let slot = frames[frames.count - 1].end
        try reserveStack(upTo: slot + 4)
        stack[slot] = function
        stack[slot + 1] = first
        stack[slot + 2] = second
        stack[slot + 3] = third ?? .none
        try call(at: slot, count: third == nil ? 2 : 3, to: destination)
    }

    /// Puts the `__call` of a value that is no function in front of it. Returns the number of arguments.
    @inline(__always)
    private func resolveCallee(at slot: Int, count: Int) throws -> Int {
        if stack[slot].isFunction { return count }
        let handler = metamethod(.call, of: stack[slot])
        guard handler.isFunction else {
            throw typeError("call", stack[slot], register: slot - frames[frames.count - 1].base)
        }
        try reserveStack(upTo: slot + count + 2)
        for offset in (0...count).reversed() { stack[slot + offset + 1] = stack[slot + offset] }
        stack[slot] = handler
        fuel -= count
        return count + 1
    }

    private func enter(at slot: Int, count: Int, to destination: Destination) throws {
        guard case .closure(let handle) = stack[slot] else { preconditionFailure("Only closures have frames.") }
        guard frames.count < ScriptLimits.callDepth else { throw error("stack overflow") }
        let (chunk, prototype) = (closures[handle].chunk, closures[handle].prototype)
        let base = prototype.isVariadic ? slot + 1 + count : slot + 1
        try reserveStack(upTo: base + prototype.registerCount)
        for offset in 0..<prototype.parameterCount {
            stack[base + offset] = offset < count ? stack[slot + 1 + offset] : .none
        }
        let frame = Frame(
            closure: handle,
            chunk: chunk,
            constants: chunks[chunk].constants,
            next: prototype.start,
            base: base,
            end: base + prototype.registerCount,
            callee: slot,
            varargCount: prototype.isVariadic ? max(0, count - prototype.parameterCount) : 0,
            tailCalls: 0,
            destination: destination
        )
        frames.append(frame)
    }

    func deliver(from first: Int, count: Int, to destination: Destination) throws {
        var wanted = destination.count
        switch wanted {
        case Destination.all:
            wanted = count
            try reserveStack(upTo: destination.slot + count)
            top = destination.slot + count
            fuel -= count
        case Destination.truth, Destination.untruth:
            stack[destination.slot] = .bool((count > 0 && stack[first].isTrue) == (wanted == Destination.truth))
            return
        case Destination.again:
            wanted = 1
            frames[frames.count - 1].next -= 1
        default: break
        }
        for offset in 0..<wanted { stack[destination.slot + offset] = offset < count ? stack[first + offset] : .none }
    }

    // MARK: Closures

    func makeClosure(prototype index: Int, in frame: Frame) throws -> Value {
        var closure = Closure(chunk: frame.chunk, prototype: chunks[frame.chunk].chunk.prototypes[index])
        closure.upvalues.reserveCapacity(closure.prototype.captures.count)
        for place in closure.prototype.captures {
            let capture = chunks[frame.chunk].chunk.captures[place]
            let handle =
                capture.isRegister
                ? try openUpvalue(at: frame.base + capture.index) : closures[frame.closure].upvalues[capture.index]
            closure.upvalues.append(handle)
        }
        return try makeClosure(closure)
    }

    private func openUpvalue(at slot: Int) throws -> Handle {
        var place = openUpvalues.count
        while place > 0, let other = upvalues[openUpvalues[place - 1]].slot, other >= slot {
            if other == slot { return openUpvalues[place - 1] }
            place -= 1
            fuel -= 1
        }
        let upvalue = Upvalue(slot: slot)
        try charge(upvalue.byteCount)
        let handle = upvalues.add(upvalue)
        openUpvalues.insert(handle, at: place)
        return handle
    }

    func closeUpvalues(from first: Int) {
        while let handle = openUpvalues.last, let slot = upvalues[handle].slot, slot >= first {
            upvalues[handle] = Upvalue(slot: nil, value: stack[slot])
            openUpvalues.removeLast()
        }
    }
}

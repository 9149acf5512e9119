// SPDX-License-Identifier: Apache-2.0

extension ScriptMachine {
    /// Ends the run in a way that `pcall` cannot catch. Returns the message with the place at which the script stood.
    package func abort(_ message: String) -> ScriptError {
        defer { reset() }
        guard let frame = frames.last(where: { !$0.isBuiltIn }) else { return ScriptError(message: message) }
        let origin = Array(chunks[frame.chunk].chunk.origin.utf8).line
        return ScriptError(message: "\(message) script: \(sha), on \(origin):\(line(of: frame)).")
    }

    /// Drops the run. A small one is freed at once, and a large one by `freeRemains`.
    package func reset() {
        outcome = nil
        if case .start = pending { return }
        strings.reset(leaving: &remains)
        tables.reset(leaving: &remains)
        closures.reset(leaving: &remains)
        upvalues.reset(leaving: &remains)
        chunks.reset(leaving: &remains)
        constants.removeLast(constants.count - chunks[0].chunk.constants.count)
        if constants.capacity > 16 * Self.keptSlots { constants = constants.map { $0 } }
        if stack.count == Self.keptSlots {
            stack.withUnsafeMutableBufferPointer { $0.update(repeating: .none) }
        } else {
            stack = [Value](repeating: .none, count: Self.keptSlots)
        }
        frames.removeAll(keepingCapacity: frames.capacity <= Self.keptSlots)
        openUpvalues.removeAll(keepingCapacity: openUpvalues.capacity <= Self.keptSlots)
        (top, usedMemory, respVersion) = (0, 0, 2)
        planCollection()
        nativeCall.isRunning = false
        jsonOptions = JSONOptions()
        (event, chore, builder) = (nil, nil, nil)
        pending = .start
    }

    /// The machine keeps this much room for its stacks between runs.
    static let keptSlots = 64

    /// Frees for about this many steps what `reset` or `abort` has left of a large run. Returns whether more is left,
    /// which otherwise stays until the next run ends or the machine is dropped.
    package func freeRemains(steps: Int = ScriptLimits.stepsPerSlice) -> Bool {
        guard !remains.isEmpty else { return false }
        fuel = max(steps, 1)
        defer { mergeFreedMemory() }
        while fuel > 0, var last = remains.popLast() {
            if (try? last.advance(self)) == false { remains.append(last) }
        }
        return !remains.isEmpty
    }

    /// Holds the last event of a run back until all of the run is freed.
    func conclude(with event: ScriptEvent) -> ScriptEvent {
        guard freeRemains(steps: fuel) else { return event }
        outcome = event
        return .paused
    }
}

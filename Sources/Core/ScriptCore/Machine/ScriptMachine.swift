// SPDX-License-Identifier: Apache-2.0

/// Runs one script at a time.
package final class ScriptMachine {
    package private(set) var respVersion = 2

    package init(memoryLimit: Int = ScriptLimits.memory) {}

    package func start(_ program: ScriptProgram, keys: [[UInt8]], arguments: [[UInt8]]) {}

    package func run(steps: Int = ScriptLimits.stepsPerSlice) -> ScriptEvent {
        .failed(ScriptError(message: "ERR scripts cannot be run yet"))
    }

    package func resume(with reply: ScriptReply) {}

    package func abort(_ message: String) -> ScriptError { ScriptError(message: message) }

    package func reset() {}

    package var usedMemory: Int { 0 }
}

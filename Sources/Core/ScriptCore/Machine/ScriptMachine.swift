// SPDX-License-Identifier: Apache-2.0

/// Runs one script at a time, a few steps at once.
///
/// All that a script is doing is in `frames` and `stack`, never on the stack of the thread, so it can stop anywhere.
/// Making a machine builds the libraries. They are read-only, so the runs share them and starting one is cheap.
package final class ScriptMachine {
    /// The protocol in which the script wants the answers of its commands: 2, or 3 after `redis.setresp(3)`.
    package internal(set) var respVersion = 2
    /// The bytes that the run has taken, with its garbage.
    package internal(set) var usedMemory = 0

    let memoryLimit: Int
    /// The steps that are left until the next pause. Work that cannot pause overdraws it.
    var fuel = 0
    private var usedSteps = 0

    var strings = StringTable()
    var tables = Pool<Table>()
    var closures = Pool<Closure>()
    var upvalues = Pool<Upvalue>()
    /// Garbage is collected when the used memory exceeds this.
    var collectionThreshold = 0

    /// The prelude comes first, and is the only permanent one.
    var chunks = Pool<LoadedChunk>()
    var constants: [Value] = []
    var stack: [Value] = []
    /// The end of a list of values whose length only the run knows.
    var top = 0
    var frames: [Frame] = []
    /// The upvalues that are still in the stack, lowest first.
    var openUpvalues: [Handle] = []

    var natives: [Native] = []
    var library = Library()
    var nativeCall = NativeCall()
    /// The work that comes before all else, even before what is pending.
    var chore: (any Chore)?
    /// What `run` has to do before the next instruction.
    var pending = Pending.nothing
    /// What `run` is about to return.
    var event: ScriptEvent?
    /// The reply of a script that has returned, while it is incomplete.
    var builder: ReplyBuilder?
    /// The objects of ended runs that have yet to be freed.
    var remains: [any Chore] = []
    /// The allocation of `mergeFreedMemory`, which the optimiser would remove if nothing kept it.
    var largeBlock: [UInt8] = []
    /// The last event of the run, while its remains are being freed.
    var outcome: ScriptEvent?

    var randomState: UInt64 = 0
    var jsonOptions = JSONOptions()
    private(set) var sha = ""

    enum Pending {
        case nothing
        /// The machine has no run.
        case start
        /// A library function has used up the steps. This does its next piece and says whether that was the last.
        case work((ScriptMachine) throws -> Bool)
        case command(raisesErrors: Bool)
        case reply(ScriptReply, raisesErrors: Bool)
        case failure(any Error)
    }

    package init(memoryLimit: Int = ScriptLimits.memory) {
        self.memoryLimit = memoryLimit
        do {
            try installLibraries()
        } catch {
            preconditionFailure("The libraries cannot be built within \(memoryLimit) bytes: \(error)")
        }
        strings.makePermanent()
        tables.makePermanent()
        closures.makePermanent()
        upvalues.makePermanent()
        chunks.makePermanent()
        reset()
    }

    /// Drops the run that the machine may have, and prepares another. `math.random` begins at the seed, whose default
    /// is that of a Redis that has just started.
    package func start(
        _ program: ScriptProgram,
        keys: [[UInt8]],
        arguments: [[UInt8]],
        seed: UInt64 = 0x1234_abcd_330e
    ) {
        reset()
        sha = program.sha
        (randomState, fuel) = (seed, ScriptLimits.stepsPerSlice)
        pending = .nothing
        do {
            try attend(to: Launch(program, keys: keys, arguments: arguments))
        } catch {
            pending = .failure(error)
        }
        usedSteps = ScriptLimits.stepsPerSlice - fuel
    }

    /// Returns the steps that the run has taken since the last call.
    package func takeUsedSteps() -> Int { exchange(&usedSteps, with: 0) }

    /// Goes on for about this many steps. After `finished` and `failed` the machine has freed all of the run.
    package func run(steps: Int = ScriptLimits.stepsPerSlice) -> ScriptEvent {
        fuel = max(steps, 1)
        defer { usedSteps += max(steps, 1) - fuel }
        if let outcome = outcome.take() { return conclude(with: outcome) }
        while true {
            do {
                if chore != nil, try !finishChore() { return .paused }
                try finishPending()
                if case .nothing = pending { try execute() }
                if let event = event.take() { return event }
                guard frames.isEmpty else { return .paused }
                var builder = builder.take() ?? ReplyBuilder(stack[0])
                guard let reply = try builder.build(self) else {
                    self.builder = builder
                    return .paused
                }
                reset()
                return conclude(with: .finished(reply))
            } catch Fault.raised(let value) {
                if !catchError(value) { return conclude(with: .failed(abort(describe(uncaught: value)))) }
            } catch Fault.fatal(let message) {
                return conclude(with: .failed(abort("LIMIT \(message)")))
            } catch {
                preconditionFailure("The machine has thrown \(error).")
            }
        }
    }

    /// Whether the script takes the answer to the command of the last event. A call that is a statement drops it.
    package var usesAnswer: Bool { nativeCall.destination.count != 0 }

    /// Brings the answer to the command of the last event. The next `run` goes on with it.
    package func resume(with reply: ScriptReply) {
        guard case .command(let raisesErrors) = pending else { preconditionFailure("No command waits for an answer.") }
        pending = .reply(reply, raisesErrors: raisesErrors)
    }

    private func finishPending() throws {
        let step = pending
        pending = .nothing
        switch step {
        case .nothing: return
        case .start: preconditionFailure("No script was started.")
        case .failure(let error): throw error
        case .command: preconditionFailure("The script still waits for the answer to its command.")
        case .work(let piece): try work(piece)
        case .reply(let reply, let raisesErrors): try receive(reply, raisesErrors: raisesErrors)
        }
        try finishNative()
    }
}

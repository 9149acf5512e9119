// SPDX-License-Identifier: Apache-2.0
import SynclineLoopSupport
package import SynclineScriptCore

/// What the scripts of one event loop share: their rounds, and the machines, which are costly to make.
package final class ScriptLoop {
    static let idleMachines = 8

    let rounds = Rounds()
    let waitingRoom = WaitingRoom()
    private let turns: LoopTurns
    private var machines: [ScriptMachine] = []
    private var seed = UInt64.random(in: 0 ... .max)

    init(_ turns: LoopTurns) { self.turns = turns }

    package var hasRounds: Bool { !rounds.isIdle }

    package func takeMachine() -> ScriptMachine { machines.popLast() ?? ScriptMachine() }

    /// `math.random` differs from run to run, as in Redis 7. Asking the system each time would cost more than a run.
    package func nextSeed() -> UInt64 {
        seed = seed &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return seed >> 16
    }

    /// The machine's run must have ended.
    package func giveBack(_ machine: ScriptMachine) {
        if machine.freeRemains() { return turns.take { self.giveBack(machine) } }
        if machines.count < Self.idleMachines { machines.append(machine) }
    }
}

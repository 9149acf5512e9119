// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Faults in a fixed order, each of which waits for its moment. They lead every seed down a path that random faults
/// seldom take, and a run fails if it does not come to their end.
struct FaultScript {
    struct Step {
        /// What it waits for, in the words of a failure.
        let goal: String
        /// What is called after every event until it returns true.
        let advance: (Simulation) -> Bool

        static func wait(until goal: String, _ isReached: @escaping (Simulation) -> Bool) -> Step {
            Step(goal: goal, advance: isReached)
        }

        static func reach(_ probe: Probe) -> Step { wait(until: "the probe \(probe) is hit") { $0.probes[probe] > 0 } }

        static func act(_ action: @escaping (Simulation) -> Void) -> Step {
            Step(goal: "") {
                action($0)
                return true
            }
        }
    }

    static let bound = Interval.milliseconds(120_000)

    var steps: [Step] = []
}

extension Simulation {
    func followFaultScript() {
        guard let step = faultScript.steps.first else { return }
        if step.advance(self) {
            faultScript.steps.removeFirst()
        } else if now.since(.zero) > FaultScript.bound {
            violations.report(.liveness, "the script of faults still waits until \(step.goal)")
        }
    }
}

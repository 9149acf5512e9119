// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineReplica

struct OpenSendsTests {
    /// A positive step is a send to that node, a negative one its refusal, and 0 the word that a leader had taken it.
    @Test(
        "a request counts as not done only if each send has a refusal of its own",
        arguments: [
            ([], true), ([1, -1], true), ([1, -1, 1, -1], true), ([1, 2, -1, -2], true), ([1, 2, -2, 3, -3, -1], true),
            ([1], false), ([1, -2], false), ([1, 2, -2, -2], false), ([1, 1, -1, -1], false),
            ([1, 2, 1, -1, -1, -2], false), ([1, 2, 3, -1, -2], false), ([1, -1, 1, -1, 0], false),
        ] as [([Int], Bool)]
    )
    func outcome(steps: [Int], isNotDone: Bool) {
        var sends = OpenSends()
        for step in steps {
            let node = NodeID(numericCast(step.magnitude))
            switch step {
            case 0: sends.taken()
            case 1...: sends.sent(to: node)
            default: sends = sends.refused(by: node)
            }
        }
        #expect(sends.isEmpty == isNotDone)
    }
}

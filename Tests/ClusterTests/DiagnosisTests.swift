// SPDX-License-Identifier: Apache-2.0
import Testing

extension RealProcesses {
    @Suite("Doctor and top", .needsScriptTools)
    struct Diagnosis {
        @Test("each check of the doctor finds its fault", .enabled(if: WallClock.compiler != nil, "needs a C compiler"))
        func doctor() throws { try runScript("doctor.py", try #require(WallClock.compiler)) }

        @Test("top shows the cluster in a terminal and in a pipe, and leaves the terminal as it was")
        func top() throws { try runScript("top.py") }
    }
}

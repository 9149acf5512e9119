// SPDX-License-Identifier: Apache-2.0
import Glibc
import Testing

extension RealProcesses {
    @Suite("Monitoring", .serialized, .needsScriptTools)
    struct Monitoring {
        /// scripts/setup.sh unpacks the programs here if the machine lacks them.
        private static let unpacked = Installation.packageRoot + "/.build-prometheus/usr/bin/"
        static let programs = ["prometheus", "promtool"].compactMap { name in
            Installation.find(name) ?? (access(unpacked + name, X_OK) == 0 ? unpacked + name : nil)
        }

        @Test(
            "the alerts and the Grafana dashboard work on what a protected cluster exposes",
            .enabled(if: programs.count == 2, "needs prometheus and promtool")
        )
        func rules() throws { try runScript("prometheus_rules.py", Self.programs[0], Self.programs[1]) }

        @Test(
            "metrics count what happened, trace context is passed on, and the slow log keeps names from strangers",
            .enabled(if: WallClock.compiler != nil, "needs a C compiler")
        )
        func operations() throws { try runScript("monitoring.py", try #require(WallClock.compiler)) }
    }
}

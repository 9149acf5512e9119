// SPDX-License-Identifier: Apache-2.0
import Testing

extension RealProcesses {
    @Suite("Founding and joining", .serialized, .needsScriptTools)
    struct Admission {
        @Test("empty nodes make one cluster of their seeds, and those that do not fit get a clear answer")
        func seeds() throws { try runScript("admission.py") }

        @Test(
            "nodes that start as in a StatefulSet find each other, also when all have new addresses",
            .enabled(if: Installation.hasNamespaces, "needs root and mount namespaces")
        )
        func statefulSet() throws { try runScript("admission.py", "stateful_set") }
    }
}

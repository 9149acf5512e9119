// SPDX-License-Identifier: Apache-2.0
import Foundation
import Testing

extension RealProcesses {
    @Suite("Helm chart", .serialized, .needsScriptTools, .enabled(if: Installation.hasHelm, "needs helm or micromamba"))
    struct Chart {
        @Test("the objects fit the schemas of Kubernetes, and wrong values are refused")
        func schemas() throws { try runScript("chart_schemas.py") }

        @Test(
            "real nodes start from the rendered pods, change addresses, and are rebuilt and restored",
            .enabled(if: Installation.hasNamespaces, "needs root and network namespaces")
        )
        func nodes() throws { try runScript("chart_nodes.py") }
    }
}

extension Installation {
    static let hasHelm =
        find("helm") != nil || FileManager.default.isExecutableFile(atPath: packageRoot + "/.build-helm/bin/helm")
}

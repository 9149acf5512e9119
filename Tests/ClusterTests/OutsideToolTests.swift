// SPDX-License-Identifier: Apache-2.0
import Testing

extension RealProcesses {
    @Suite("Load tests, benchmarks, the OpenAPI document and the examples", .serialized, .needsScriptTools)
    struct OutsideTools {
        @Test("Locust's users work, and count a failed acquire as a failure but not a busy lock")
        func locust() throws { try runScript("load_scenarios.py") }

        @Test("Schemathesis gets no server error, and every answer conforms to the OpenAPI document")
        func schemathesis() throws { try runScript("api_conformance.py") }

        @Test("the programs in examples/ do what their page says")
        func examples() throws { try runScript("example_programs.py") }

        @Test("the comparison counts what the servers did and writes its report")
        func comparison() throws { try runScript("comparison_report.py") }
    }
}

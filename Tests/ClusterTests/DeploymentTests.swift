// SPDX-License-Identifier: Apache-2.0
import Testing

extension RealProcesses {
    @Suite("Deployment", .serialized, .needsScriptTools)
    struct Deployment {
        @Test("a node reports its start, state and stop, and feeds the watchdog only while its loops run")
        func notifications() throws { try runScript("service_notify.py") }

        @Test(
            "three shells complete commands, settings and files, and the man page has the options",
            .enabled(
                if: ["zsh", "fish", "mandoc"].allSatisfy { Installation.find($0) != nil },
                "needs zsh, fish and mandoc"
            )
        )
        func completion() throws { try runScript("shell_completion.py") }
    }
}

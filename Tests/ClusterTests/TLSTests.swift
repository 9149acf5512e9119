// SPDX-License-Identifier: Apache-2.0
import Foundation
import Testing

extension RealProcesses {
    @Suite("TLS", .needsScriptTools)
    struct TransportSecurity {
        @Test("the three ports take good clients and peers, tell the others why not, and outlast crowds")
        func ports() throws { try runScript("tls_ports.py") }

        @Test("a silent client counts as plain, a surplus stranger is closed, and links are renewed one by one")
        func deadlines() throws { try runScript("connection_deadlines.py") }

        @Test("TLS is turned on, and certificates and their authority change, without a failed command")
        func changes() throws {
            let older = ProcessInfo.processInfo.environment["SYNCLINE_OLD_BINARY"]
            try runScript("tls_changes.py", older ?? Installation.binary)
        }
    }
}

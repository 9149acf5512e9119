// SPDX-License-Identifier: Apache-2.0
import Testing

extension RealProcesses {
    @Suite("Backup and restore", .serialized, .needsScriptTools)
    struct Backups {
        @Test("a backup under load shows one moment, and a protected cluster comes back with rising tokens")
        func restored() throws { try runScript("backup_restore.py") }

        @Test("mistakes and failures harm nothing, and a survivor replaces a lost majority")
        func faults() throws { try runScript("backup_faults.py") }
    }
}

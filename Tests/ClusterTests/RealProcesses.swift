// SPDX-License-Identifier: Apache-2.0
import SynclineTestSupport
import Testing

/// Everything here runs `syncline` itself, as an operator and a client would, and looks at it from outside.
///
/// A process runs one test at a time, because the tests block their threads. `make test-slow` starts three processes.
@Suite("Real processes", .serialized, .tags(.slow), .tiered)
enum RealProcesses {}

// SPDX-License-Identifier: Apache-2.0
import Foundation
import Testing

/// The programs of other projects that tests start.
package enum Tools {
    package static func find(_ tool: String) -> String? {
        let path = (ProcessInfo.processInfo.environment["PATH"] ?? "") + ":/usr/sbin:/sbin"
        return path.split(separator: ":").map { "\($0)/\(tool)" }.first(where: FileManager.default.isExecutableFile)
    }

    /// Skips the current test if a tool is missing. Only the test's own task can do that.
    package static func need(_ tools: String...) throws {
        for tool in tools where find(tool) == nil { try Test.cancel("The test needs \(tool), which is not installed.") }
    }
}

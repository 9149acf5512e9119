// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import Glibc
import SynclineCommandSupport

/// A folder that only its owner can read, and that goes away with this process, even after kill -9.
struct TemporaryFolder: Sendable {
    let path: String
    /// A shell that removes the folder if this process cannot. A system without a shell has none.
    private let remover: ChildProcess?

    /// The nodes die at the same moment, and one may still add a file.
    private static let removal =
        #"read -r line; command -p rm -rf "$0" || { command -p sleep 1; command -p rm -rf "$0"; }"#

    init() throws {
        let parent = URL(
            filePath: ProcessInfo.processInfo.environment["TMPDIR"].flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
        )
        var template = Array("\(parent.standardizedFileURL.path)/syncline-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw LocalFailure("cannot create a folder under \(parent.path): \(String(cString: strerror(errno)))")
        }
        path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        var launch = ChildProcess.Launch(
            arguments: ["/bin/sh", "-c", Self.removal, path],
            environment: [:],
            logPath: "/dev/null"
        )
        launch.outlivesParent = true
        remover = try? ChildProcess(launch)
    }

    func remove() async {
        try? FileManager.default.removeItem(atPath: path)
        await remover?.killAndWait()
    }
}

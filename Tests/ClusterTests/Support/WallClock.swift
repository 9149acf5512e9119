// SPDX-License-Identifier: Apache-2.0
import Foundation
import SynclineTestSupport

/// Makes the wall clock of the processes that are started with its `environment` jump, and leaves their monotonic clock
/// alone, as a jump of the machine's own would.
///
/// Debian's libfaketime is not used: it changes the environment at load, after which the Swift runtime no longer finds
/// the command line.
final class WallClock: Sendable {
    private let directory: TemporaryDirectory

    static let compiler = Tools.find("clang") ?? Tools.find("cc")

    init() throws {
        guard let compiler = Self.compiler else { throw TestFailure("no C compiler") }
        directory = try TemporaryDirectory()
        let source = Installation.packageRoot + "/Tests/EndToEnd/support/machine_faults.c"
        try require([compiler, "-shared", "-fPIC", "-o", library, source])
        try jump(seconds: 0)
    }

    private var library: String { directory.path + "/clock.so" }
    private var faultsPath: String { directory.path + "/faults" }

    var environment: [String: String] { ["LD_PRELOAD": library, "FAULTS_FILE": faultsPath] }

    /// From now on the wall clock is off by so much.
    func jump(seconds: Int64) throws {
        let file = try FileHandle(forUpdating: FileManager.default.createdFile(faultsPath))
        defer { try? file.close() }
        // The negative figures leave the disk as it is.
        try file.write(contentsOf: [seconds, -1, -1].withUnsafeBytes { Data($0) })
    }
}

extension FileManager {
    /// The place of a file that exists from now on.
    fileprivate func createdFile(_ path: String) throws -> URL {
        guard fileExists(atPath: path) || createFile(atPath: path, contents: nil) else {
            throw TestFailure("cannot make \(path)")
        }
        return URL(fileURLWithPath: path)
    }
}

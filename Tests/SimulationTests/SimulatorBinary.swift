// SPDX-License-Identifier: Apache-2.0
import Foundation
import Testing

/// The simulator as a process of its own: what a run must be the same in.
enum SimulatorBinary {
    struct Outcome {
        var status: Int32
        var output: String
    }

    /// The program that `SYNCLINE_SIM` names, or else the one that was built together with the tests.
    private static let path: String = {
        let folder = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()
        return ProcessInfo.processInfo.environment["SYNCLINE_SIM"] ?? folder.path + "/syncline-sim"
    }()

    static func run(_ arguments: [String]) throws -> Outcome {
        if !FileManager.default.isExecutableFile(atPath: path) { try Test.cancel("\(path) is not built.") }
        let process = Process()
        process.executableURL = URL(fileURLWithPath: path)
        process.arguments = arguments
        process.environment = ProcessInfo.processInfo.environment.merging(["SWIFT_BACKTRACE": "enable=no"]) { $1 }
        let pipe = Pipe()
        process.standardOutput = pipe
        process.standardError = FileHandle.standardError
        try process.run()
        let output = pipe.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        return Outcome(status: process.terminationStatus, output: String(decoding: output, as: UTF8.self))
    }

    /// A number from the environment, for longer runs by night.
    static func number(_ name: String, default fallback: UInt64) -> UInt64 {
        ProcessInfo.processInfo.environment[name].flatMap(UInt64.init) ?? fallback
    }
}

// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import Glibc

// scripts/fuzz.sh calls this program as `seeds FOLDER`, and then as `TARGET [libFuzzer's arguments]`.

@_silgen_name("LLVMFuzzerRunDriver")
func runFuzzer(
    count: UnsafeMutablePointer<CInt>,
    arguments: UnsafeMutablePointer<UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>>,
    each: @convention(c) (UnsafePointer<UInt8>, Int) -> CInt
) -> CInt

extension FuzzTarget {
    static let chosen: FuzzTarget? = all.first { $0.name == CommandLine.arguments.dropFirst().first }
}

/// libFuzzer's own `main` is linked too, and needs this name.
@_cdecl("LLVMFuzzerTestOneInput")
public func tryInput(at start: UnsafePointer<UInt8>, count: Int) -> CInt {
    try? FuzzTarget.chosen?.run(Array(UnsafeBufferPointer(start: start, count: count)))
    return 0
}

if CommandLine.arguments.count == 3, CommandLine.arguments[1] == "seeds" {
    for target in FuzzTarget.all { try target.writeSeeds(below: URL(filePath: CommandLine.arguments[2])) }
} else if FuzzTarget.chosen != nil {
    var count = CommandLine.argc - 1
    var arguments = CommandLine.unsafeArgv + 1
    exit(runFuzzer(count: &count, arguments: &arguments) { tryInput(at: $0, count: $1) })
} else {
    print("The targets are \(FuzzTarget.all.map(\.name).joined(separator: ", ")).")
    exit(2)
}

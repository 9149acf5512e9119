// SPDX-License-Identifier: Apache-2.0
import Testing

/// Runs a script of the folder `python` on the program under test. `harness.py` shows how to write one.
func runScript(_ name: String, _ arguments: String...) throws {
    let python = try #require(Installation.pythonWithRedis)
    let path = Installation.packageRoot + "/Tests/ClusterTests/python/" + name
    let (ending, output) = try run([python, "-B", path, Installation.binary] + arguments, within: .seconds(240))
    // The cause comes first, because the nodes' logs are long and a report may be cut.
    let cause = output.firstRange(of: "Traceback (most recent call last):")?.lowerBound ?? output.endIndex
    #expect(ending == .exited(0), "\(output[cause...])\(output[..<cause])")
}

extension Trait where Self == ConditionTrait {
    /// A test that calls `runScript` is skipped without the clients that the scripts use.
    static var needsScriptTools: Self {
        .enabled(
            if: Installation.pythonWithRedis != nil
                && ["redis-cli", "curl", "openssl", "setpriv"].allSatisfy { Installation.find($0) != nil },
            "needs redis-cli, curl, openssl, setpriv and Python with the package redis"
        )
    }
}

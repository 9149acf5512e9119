// SPDX-License-Identifier: Apache-2.0
import SynclineSecrets

extension Settings {
    var sqsProblems: [SettingProblem] {
        var problems: [SettingProblem] = []
        if let sqsKey, SQSKeys(sqsKey.value) == nil {
            problems.append(SettingProblem("sqs-key", SQSKeys.flaw, "write a key with `openssl rand -hex 32 > FILE`"))
        }
        if let sqsURL, !Self.isOrigin(sqsURL) {
            let cause = "it must be http:// or https:// and a host with an optional port, without a path"
            problems.append(SettingProblem("sqs-url", cause, "write it as `https://queues.example.com:7701`"))
        }
        return problems
    }

    private static func isOrigin(_ url: String) -> Bool {
        guard let scheme = ["http://", "https://"].first(where: url.hasPrefix) else { return false }
        let host = url.dropFirst(scheme.count)
        return !host.isEmpty && host.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-_:[]".contains($0)) }
    }
}

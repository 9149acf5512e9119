// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport
import SynclinePorts
import SynclinePrimitives

/// The check that real requests succeed, from every node to every shard.
enum RequestChecks {
    private struct Answer: Decodable {
        var shards: [Trial]
    }

    private struct Trial: Decodable {
        var shard: Int
        var error: String?
    }

    private static let requestTime = Duration.milliseconds(ShardProbe.timeout.milliseconds)
    private static let check = Finding.Check.requests
    private static let remedy = "Repair what the other checks name. If they pass, read the logs of the shards' leaders."

    static func findings(_ survey: ClusterSurvey, timeout: Duration) async -> [Finding] {
        let findings = await survey.samples.concurrentMap { await problem(at: $0, timeout: timeout + requestTime) }
        return findings.compactMap { $0 }.or(check.ok("Every shard commits and reads for each node that answers."))
    }

    private static func problem(at node: NodeSample, timeout: Duration) async -> Finding? {
        let name = node.name
        do throws(HTTPError) {
            let answer = try await HTTPRequest.send(
                "/v1/cluster/probe",
                to: [node.address],
                node: name,
                timeout: timeout
            )
            guard answer.status != 404 else {
                return check.found(.skipped, [name], "\(name) runs a version that cannot try the shards.")
            }
            let failed = try ClusterRequests.checked(answer).decoded(Answer.self).shards.filter { $0.error != nil }
            guard let reason = failed.first?.error else { return nil }
            let shards = (failed.count == 1 ? "shard " : "shards ") + failed.map { "\($0.shard)" }.listed
            return check.found(.failure, [name], "At \(name), requests to \(shards) fail: \(reason).", remedy: remedy)
        } catch {
            let message = "\(name) did not finish its requests: \(error.cause ?? error.message)."
            return check.found(.failure, [name], message, remedy: remedy)
        }
    }
}

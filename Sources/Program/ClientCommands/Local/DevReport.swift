// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineCommandSupport
import SynclineSecrets

/// What `syncline dev` prints when its nodes serve.
struct DevReport: SnakeCaseReport {
    struct Node: SnakeCaseReport {
        var name: String
        var pid: Int32
        var redisUrl: String
        var httpUrl: String
    }

    var nodes: [Node]
    var dataDir: String
    var sqs: DevPassword.SQSCredentials?

    init(_ cluster: LocalCluster, password: DevPassword?) {
        let login = password.map { "default:\($0.secret.revealed.percentEncoded)@" } ?? ""
        nodes = cluster.nodes.map { node in
            Node(
                name: node.name,
                pid: cluster.process(of: node)?.pid ?? 0,
                redisUrl: "redis://\(login)\(node.client)",
                httpUrl: "http://\(node.http)"
            )
        }
        dataDir = cluster.folder
        sqs = password?.sqsCredentials
    }

    func text(keepsData: Bool) -> String {
        let rows = nodes.map { [$0.name, "\($0.pid)", $0.redisUrl, $0.httpUrl] }
        var lines = [TextTable.render(["NODE", "PID", "REDIS", "HTTP, SQS AND DASHBOARD"], rows), ""]
        if let sqs {
            lines += ["AWS_ACCESS_KEY_ID=\(sqs.accessKeyId)", "AWS_SECRET_ACCESS_KEY=\(sqs.secretAccessKey)", ""]
        }
        let fate = keepsData ? "keeps" : "removes"
        lines.append("Syncline is ready. Ctrl-C stops it and \(fate) the data and logs in \(dataDir).")
        return lines.joined(separator: "\n")
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineCommandSupport
import SynclineStorage

/// One node's side of a backup.
struct BackupNode: Sendable {
    struct Progress: Decodable, Sendable {
        struct Copy: Decodable, Sendable {
            var shard: Int
            var term: UInt64
            var index: UInt64
        }

        var copies: [Copy]
        var configuration: String
        var shards: UInt32
        var usesRedis: Bool
        var unflushedLines: Int
        var level: UInt64
        var encryptedPrefixes: [String]

        enum CodingKeys: String, CodingKey {
            case copies, configuration, shards, level
            case encryptedPrefixes = "sealed_prefixes"
            case usesRedis = "uses_redis"
            case unflushedLines = "unflushed_lines"
        }
    }

    /// A node may have to encode a whole shard, or apply a long log, before it answers.
    static let slowAnswer = Duration.seconds(60)

    let name: String
    let address: Endpoint
    let backup: UInt64

    @discardableResult
    func ask(_ method: String, _ step: String = "", within limit: Duration = .seconds(5)) async throws -> Progress {
        try await send(method, step, body: method == "DELETE" ? nil : "{}", limit).decoded(Progress.self)
    }

    func record(time: UInt64) async throws {
        _ = try await send("POST", "/record", body: JSONText.encode(["time": time]), .seconds(5))
    }

    func read(shard: Int, part: Int) async throws -> BackupRecord {
        let answer = try await send(
            "POST",
            "/read",
            body: JSONText.encode(["shard": shard, "part": part]),
            Self.slowAnswer
        )
        guard let record = try? BackupRecord(sealed: answer.bytes) else {
            throw BackupError("a part of the backup was damaged on its way from \(name)", Self.retry)
        }
        return record
    }

    private static let retry = "no backup was written; run the command again"

    private func send(_ method: String, _ step: String, body: String?, _ limit: Duration) async throws -> HTTPResponse {
        let path = "/v1/backups/\(String(backup, radix: 16))\(step)"
        do throws(HTTPError) {
            let answer = try await HTTPRequest.send(
                path,
                method: method,
                body: body,
                to: [address],
                node: name,
                timeout: limit,
                maximumBytes: BackupRecord.maxBytes
            )
            return try ClusterRequests.checked(answer)
        } catch var error {
            error.message = "\(name): \(error.message)"
            if !error.isDenial { error.remedy = Self.retry }
            throw error
        }
    }
}

extension Array where Element: Sendable {
    /// Runs `work` for all elements at once, and returns the outcomes in their order when all have ended.
    func concurrently<Value: Sendable>(_ work: @escaping @Sendable (Element) async throws -> Value) async -> [Result<
        Value, any Error
    >] {
        var results: [Result<Value, any Error>] = []
        for task in map({ element in Task { try await work(element) } }) { results.append(await task.result) }
        return results
    }
}

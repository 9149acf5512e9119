// SPDX-License-Identifier: Apache-2.0
import SynclinePorts
import SynclinePrimitives
import SynclineServices

enum BackupOperations {
    private static let id = Field("id", .text(1...64)).means("The backup's name, which the caller chooses.")
    private static let shard = Field("shard", .count(0...Int(UInt16.max))).means("The shard whose copy is read.")
    private static let part = Field("part", .number()).means(
        "The number of the part, counting from 0. A shard's parts are read once each."
    )
    private static let time = Field("time", .number()).means("The Unix time in seconds that the backup shows.")

    private static let copy = ReplyFormat<BackupProgress.Copy>.record([
        Member("shard", { $0.shard }), Member("term", { $0.term }), Member("index", { $0.index }),
    ])
    private static let progress = ReplyFormat<BackupProgress>.record(
        [
            .named("copies", copy.list.of { $0.copies }, "The copies that can be read from this node."),
            Member("configuration", \.configuration, "The hash on which nodes that work together agree."),
            Member("shards", \.shardCount, "The number of shards in the whole cluster."),
            Member("uses_redis", \.usesRedis, "Whether Redis is the cache's backing store."),
            Member("level", \.level, "The cluster's feature level."),
            Member("sealed_prefixes", \.encryptedPrefixes, "The prefixes under which the cluster encrypts values."),
            Member(
                "unflushed_lines",
                \.unflushedLines,
                "The number of cache values that did not reach the log in time."
            ),
        ],
        named: "Backup"
    )

    static let all: [NodeDefinition] = [
        step(.open, .put, "", "Opens a backup at this node and flushes its cache, or keeps an open one alive for 30 s.")
            .note("The command `syncline backup` uses the routes of this section and writes the file."),
        step(.hold, .post, "/hold", "Copies the shards that this node leads, and delays their commits for up to 1 s."),
        step(.release, .post, "/release", "Ends the hold, and keeps the copies of the shards that did not change."),
        step(
            .salvage,
            .post,
            "/salvage",
            "Copies every replica of this node as far as its log goes, without a quorum."
        ),
        NodeDefinition("readBackup", "Returns the next record of a shard's copy.")
            .route(.post, "/v1/backups/{id}/read").takes([id, shard, part]).permissions(BackupStep.permissions)
            .servesRaw("application/octet-stream") { given, call in
                let step = try BackupStep.read(ShardID(UInt16(given[shard])), part: given[part])
                return .bytes(200, try await call.node.backup(given[id], step).record)
            },
        step(.close, .delete, "", "Closes a backup and frees its copies."),
        NodeDefinition("recordBackup", "Notes that a backup is safely stored, for the metric of the last one.")
            .route(.post, "/v1/backups/{id}/record").takes([id, time]).permissions(BackupStep.permissions)
            .serves(progress) { try await $1.node.backup($0[id], .record(time: $0[time])) },
    ]

    private static func step(_ step: BackupStep, _ method: HTTPMethod, _ path: String, _ text: String) -> NodeDefinition
    {
        NodeDefinition("\(step)Backup", text).route(method, "/v1/backups/{id}" + path).takes([id]).permissions(
            BackupStep.permissions
        )
        .serves(progress) { try await $1.node.backup($0[id], step) }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineClient
import SynclineCommandSupport
import SynclineRESP

/// Finds the keys of the target that the import does not replace, such as jobs that were done after a rehearsal.
struct ExtraKeys {
    let source: ImportSource
    let target: ImportTarget

    /// Counts those in the URL's databases, and describes them if there are any.
    func find() async throws -> (count: Int, findings: [String]) {
        var count = 0
        var example: CacheKey?
        for database in CacheDatabase.all where source.includes(database: database.number) {
            try await ask(["PTTL"], in: database) { key, answers in
                // A copy outlives its original by the time that its write took.
                guard let life = answers[0].int, life == -1 || life > KeyPair.lastMoments else { return }
                count += 1
                example = key
            }
        }
        guard let example else { return (0, []) }
        let finding = "\(target.name) has \(counted(count, "key")) that \(source.name) lacks, such as \(example.quoted)"
        return (
            count, ["\(finding); an \(source.isExported ? "export" : "import") with --remove-extra removes such keys"]
        )
    }

    /// Returns their number.
    func remove() async throws -> Int {
        var removed = 0
        for database in CacheDatabase.all where source.includes(database: database.number) {
            try await ask(["DEL"], in: database) { _, _ in removed += 1 }
        }
        return removed
    }

    /// Adds those that will stay, in all databases.
    func weigh(into room: inout RoomEstimate, afterRemoval: Bool) async throws {
        for database in CacheDatabase.all where !(afterRemoval && source.includes(database: database.number)) {
            try await ask(["MEMORY USAGE"], in: database) { _, answers in
                room.add(bytes: Int(answers[0].int ?? 0))
            }
        }
    }

    /// Sends the commands to the target for each such key.
    private func ask(_ commands: [String], in database: CacheDatabase, collect: (CacheKey, [RESPValue]) -> Void)
        async throws
    {
        guard target.mayHaveKeys(in: database.number) else { return }
        let links = target.links(database: database.number)
        // A token may lack a database.
        let trial = try await links.withLink { try await $0.pipeline.send([RedisWords("SCAN 0")]) }
        if case .error(let line) = trial[0], line.hasPrefix("NOPERM") { return }
        try await links.forEachPageOfKeys { page in
            let names =
                source.includes(database: database.number)
                ? try await source.absent(among: page, in: database.number) : page
            let requests = names.flatMap { name in commands.map { RedisWords($0, key: name) } }
            var answers = try await links.withLink { try await $0.send(requests) }[...]
            for name in names {
                collect(CacheKey(name, in: database), Array(answers.prefix(commands.count)))
                answers.removeFirst(commands.count)
            }
        }
    }
}

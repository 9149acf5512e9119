// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCommandSupport

/// One pass over all keys of the source, which shows its progress.
struct KeyPass<Outcome: Sendable> {
    typealias Verdict = Result<Outcome, ImportRefusal>

    private static var workers: Int { 32 }

    let source: ImportSource
    let target: ImportTarget
    /// The words before each line of progress.
    var label = ""
    let work: @Sendable (KeyPair) async throws -> Outcome

    /// Returns the number of keys that were listed in each database.
    @discardableResult
    func run(collect: (CacheKey, Verdict) -> Void) async throws -> [Int: Int] {
        var listed: [Int: Int] = [:]
        for database in CacheDatabase.all where source.includes(database: database.number) {
            listed[database.number] = try await run(in: database, collect: collect)
        }
        return listed
    }

    private func run(in database: CacheDatabase, collect: (CacheKey, Verdict) -> Void) async throws -> Int {
        let total = source.databases[database.number]?.keys ?? 0
        let copies = target.links(database: database.number)
        var done = 0
        var progress: String { "\(label)database \(database.number): \(done) of \(counted(total, "key"))" }
        var lastNote = ContinuousClock.now
        for server in source.servers where server.databases.contains(database.number) {
            let originals = server.links(database: database.number)
            try await originals.forEachPageOfKeys { names in
                let pairs = names.map { KeyPair(key: CacheKey($0, in: database), source: originals, target: copies) }
                try await visit(page: pairs, collect: collect)
                done += names.count
                Console.status(progress)
                guard !Console.errorIsTerminal, done != total, lastNote + .seconds(5) < .now else { return }
                Console.note(progress)
                lastNote = .now
            }
        }
        if !Console.errorIsTerminal, done > 0 { Console.note(progress) }
        return done
    }

    /// Large collections come last and one at a time, because each is held in memory.
    private func visit(page: [KeyPair], collect: (CacheKey, Verdict) -> Void) async throws {
        var large: [KeyPair] = []
        try await withThrowingTaskGroup(of: (KeyPair, Verdict?).self) { group in
            var waiting = page.dropFirst(Self.workers)
            for pair in page.prefix(Self.workers) { group.addTask { (pair, try await verdict(on: pair)) } }
            while let (pair, found) = try await group.next() {
                if let found { collect(pair.key, found) } else { large.append(pair) }
                if let next = waiting.popFirst() { group.addTask { (next, try await verdict(on: next)) } }
            }
        }
        for var pair in large {
            pair.takesLarge = true
            if let found = try await verdict(on: pair) { collect(pair.key, found) }
        }
    }

    /// Returns nil if the key is too large for now.
    private func verdict(on pair: KeyPair) async throws -> Verdict? {
        do {
            return .success(try await work(pair))
        } catch let refusal as ImportRefusal where refusal.isOfRequest {
            return .failure(refusal)
        } catch is KeyReader.TooLarge {
            return nil
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCommandSupport

/// One pass over all keys of the source, which shows its progress.
struct KeyPass<Outcome: Sendable> {
    typealias Verdict = Result<Outcome, ImportRefusal>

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
        let copies = target.links(database: database.number)
        var progress = KeyProgress(
            label: "\(label)database \(database.number)",
            total: source.databases[database.number]?.keys ?? 0
        )
        for server in source.servers where server.databases.contains(database.number) {
            let originals = server.links(database: database.number)
            try await originals.forEachPageOfKeys { names in
                let pairs = names.map { KeyPair(key: CacheKey($0, in: database), source: originals, target: copies) }
                try await pairs.perform(work, collect: collect)
                progress.advance(by: names.count)
            }
        }
        progress.finish()
        return progress.done
    }
}

/// Shows how many keys are done: in place on a terminal, and otherwise in a line every few seconds.
struct KeyProgress {
    private(set) var done = 0
    private let label: String
    private let total: Int
    private var lastNote = ContinuousClock.now

    init(label: String, total: Int) {
        self.label = label
        self.total = total
    }

    private var text: String { "\(label): \(done) of \(counted(total, "key"))" }

    mutating func advance(by count: Int) {
        done += count
        Console.status(text)
        guard !Console.errorIsTerminal, done != total, lastNote + .seconds(5) < .now else { return }
        Console.note(text)
        lastNote = .now
    }

    func finish() { if !Console.errorIsTerminal, done > 0 { Console.note(text) } }
}

/// The work on one key. It throws `KeyReader.TooLarge` if it meets a large collection that it may not take yet.
protocol KeyJob: Sendable {
    var key: CacheKey { get }
    var takesLarge: Bool { get set }
}

extension KeyJob {
    /// Returns nil if the key is too large for now.
    fileprivate func verdict<Outcome>(of work: (Self) async throws -> Outcome) async throws
        -> Result<Outcome, ImportRefusal>?
    {
        do {
            return .success(try await work(self))
        } catch let refusal as ImportRefusal where refusal.isOfRequest {
            return .failure(refusal)
        } catch is KeyReader.TooLarge {
            return nil
        }
    }
}

extension Array where Element: KeyJob {
    private static var workers: Int { 32 }

    /// Large collections come last and one at a time, because each is held in memory.
    func perform<Outcome: Sendable>(
        _ work: @escaping @Sendable (Element) async throws -> Outcome,
        collect: (CacheKey, Result<Outcome, ImportRefusal>) -> Void
    ) async throws {
        var large: [Element] = []
        try await withThrowingTaskGroup(of: (Element, Result<Outcome, ImportRefusal>?).self) { group in
            var waiting = dropFirst(Self.workers)
            for job in prefix(Self.workers) { group.addTask { (job, try await job.verdict(of: work)) } }
            while let (job, found) = try await group.next() {
                if let found { collect(job.key, found) } else { large.append(job) }
                if let next = waiting.popFirst() { group.addTask { (next, try await next.verdict(of: work)) } }
            }
        }
        for var job in large {
            job.takesLarge = true
            if let found = try await job.verdict(of: work) { collect(job.key, found) }
        }
    }
}

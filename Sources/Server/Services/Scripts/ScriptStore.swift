// SPDX-License-Identifier: Apache-2.0
package import NIOCore
package import Synchronization
package import SynclineLoopSupport
package import SynclinePorts
package import SynclineScriptCore
package import SynclineTelemetry

/// The store keeps a node's scripts by their SHA-1. It is only a cache: a client that is told NOSCRIPT sends the script
/// again. Any thread may use it.
package final class ScriptStore: Sendable {
    static let maxScripts = 1_000
    static let maxBytes = 64 << 20
    private static let maxReaderBytes = 256
    /// The bytes of text after which a slice compiles no further script.
    package static let bytesPerSlice = 16 << 10

    private struct Entry {
        let source: [UInt8]
        /// What another node sent is compiled when it is first used.
        var program: ScriptProgram?
        /// SCRIPT LOAD has brought it. Programs that put their arguments into the text of EVAL must not push it out.
        var isLoaded: Bool
        var lastUse: UInt64 = 0

        var byteCount: Int { source.count + (program?.byteCount ?? 0) }
    }

    private struct Table {
        var entries: [String: Entry] = [:]
        var bytes = 0
        var uses: UInt64 = 0

        mutating func use(_ digest: String) -> Entry? {
            guard let index = entries.index(forKey: digest) else { return nil }
            uses += 1
            entries.values[index].lastUse = uses
            return entries.values[index]
        }

        mutating func insert(_ new: Entry, as digest: String) {
            var entry = new
            if let old = entries.removeValue(forKey: digest) {
                bytes -= old.byteCount
                (entry.program, entry.isLoaded) = (new.program ?? old.program, new.isLoaded || old.isLoaded)
            }
            while entries.count >= maxScripts || bytes + entry.byteCount > maxBytes, let victim = leastWanted {
                bytes -= entries.removeValue(forKey: victim)?.byteCount ?? 0
            }
            uses += 1
            entry.lastUse = uses
            entries[digest] = entry
            bytes += entry.byteCount
        }

        private var leastWanted: String? {
            entries.min {
                ($0.value.isLoaded ? 1 : 0, $0.value.lastUse) < ($1.value.isLoaded ? 1 : 0, $1.value.lastUse)
            }?
            .key
        }
    }

    let peers: (any RelayPeers)?
    package let metrics: ScriptMetrics
    /// The share of the node's budget that waiting and paused runs have.
    package let runningBytes = Atomic<Int>(0)
    package let logLines = LogThrottle()
    let searches = Mutex<[String: Search]>([:])
    /// The number of runs that have taken more than one slice and go on.
    let longRuns = Atomic<Int>(0)
    /// A long run ends when this has changed.
    let kills = Atomic<Int>(0)
    private let table = Mutex(Table())
    /// The programs whose last run was short and wrote nothing. A wrong entry costs a part of one run.
    let readers = ProgramSet()
    /// Those whose last run has needed undeclared keys of other shards. A wrong entry costs one hold.
    let spanners = ProgramSet()
    private let loops = Mutex<[ObjectIdentifier: NIOLoopBound<ScriptLoop>]>([:])

    package init(peers: (any RelayPeers)? = nil, metrics: ScriptMetrics = ScriptMetrics()) {
        self.peers = peers
        self.metrics = metrics
    }

    package var count: Int { table.withLock { $0.entries.count } }
    package var byteCount: Int { table.withLock { $0.bytes } }

    package func source(of digest: String) -> [UInt8]? { table.withLock { $0.entries[digest]?.source } }

    /// The error line that stands in place of a script's reply.
    package struct Refusal: Error {
        package static let noScript = Refusal(line: "NOSCRIPT No matching script. Please use EVAL.")

        package let line: String
    }

    typealias Lookup = Result<ScriptProgram, Refusal>

    /// Finds what the first requests run, as far as one slice gets, with nil for one that is no script.
    /// `completion` may be called before this returns.
    func programs(
        for requests: ArraySlice<CacheRequest>,
        on loop: any EventLoop,
        completion: @escaping ([Lookup?]) -> Void
    ) {
        let found = programs(for: requests)
        guard found.contains(where: { if case .failure? = $0 { true } else { false } }) else {
            return completion(found)
        }
        var searches: [EventLoopFuture<Void>] = []
        for case (.script(let call), .failure?) in zip(requests, found) {
            if case .digest(let digest) = call.body, let ended = fetch(digest, on: loop) { searches.append(ended) }
        }
        guard !searches.isEmpty else { return completion(found) }
        EventLoopFuture.andAllSucceed(searches, on: loop).assumeIsolated().whenSuccess {
            completion(self.programs(for: requests.prefix(found.count)))
        }
    }

    /// Returns nil unless all scripts are here. Those that are not are asked for, so that the next call finds them.
    func knownPrograms(for requests: [CacheRequest], on loop: any EventLoop) -> [Lookup?]? {
        var textBytes = 0
        let found = requests.map { program($0, textBytes: &textBytes) }
        var hasAll = true
        for case (.script(let call), .failure?) in zip(requests, found) {
            hasAll = false
            if case .digest(let digest) = call.body { _ = fetch(digest, on: loop) }
        }
        return hasAll ? found : nil
    }

    private func programs(for requests: ArraySlice<CacheRequest>) -> [Lookup?] {
        var found: [Lookup?] = []
        found.reserveCapacity(min(requests.count, LoopTurns.items))
        var textBytes = 0
        for request in requests {
            guard textBytes < Self.bytesPerSlice else { break }
            found.append(program(request, textBytes: &textBytes))
        }
        return found
    }

    func program(_ request: CacheRequest, textBytes: inout Int) -> Lookup? {
        if case .script(let call) = request { program(of: call, textBytes: &textBytes) } else { nil }
    }

    private func program(of call: ScriptCall, textBytes: inout Int) -> Lookup {
        let program: ScriptProgram
        do {
            switch call.body {
            case .source(let source):
                textBytes += source.count
                program = try compile(source, isLoaded: false)
            case .digest(let digest):
                guard let entry = table.withLock({ $0.use(digest) }) else { return .failure(.noScript) }
                if entry.program == nil { textBytes += entry.source.count }
                program = if let known = entry.program { known } else { try compile(entry.source, isLoaded: false) }
            }
        } catch {
            return .failure(Refusal(line: error.message))
        }
        guard !call.isReadOnly || !program.hasHeader || program.isReadOnly else {
            return .failure(Refusal(line: "ERR Can not execute a script with write flag using *_ro command."))
        }
        return .success(program)
    }

    /// Returns the call's program if that is expected only to read.
    func reader(for call: ScriptCall) -> ScriptProgram? {
        guard !readers.isEmpty else { return nil }
        // A writer's text is hashed again for its own run.
        if case .source(let source) = call.body, source.count > Self.maxReaderBytes { return nil }
        var textBytes = 0
        guard case .success(let found) = program(of: call, textBytes: &textBytes) else { return nil }
        return readers.contains(found) ? found : nil
    }

    /// Returns the script's digest, and tells the other nodes of a script that is new.
    package func load(_ source: [UInt8]) throws(ScriptError) -> String {
        let isKnown = table.withLock { [digest = Self.digest(source)] in $0.entries[digest]?.isLoaded == true }
        let program = try compile(source, isLoaded: true)
        if !isKnown { tellAll(.loaded, source) }
        return program.sha
    }

    private func compile(_ source: [UInt8], isLoaded: Bool) throws(ScriptError) -> ScriptProgram {
        let digest = Self.digest(source)
        // Two texts can be made to share a SHA-1, and EVAL must run the one that it brings.
        let known = table.withLock { $0.use(digest) }.flatMap { $0.source == source ? $0 : nil }
        if let known, let program = known.program, known.isLoaded || !isLoaded { return program }
        let program = if let program = known?.program { program } else { try ScriptProgram(source: source) }
        insert(Entry(source: source, program: program, isLoaded: isLoaded), as: digest)
        return program
    }

    /// What is too long to be compiled is not worth the time of a hash.
    static func digest(_ source: [UInt8]) -> String {
        source.count <= ScriptLimits.source ? SHA1.hexadecimal(source) : ""
    }

    func keep(_ source: [UInt8], as digest: String) { insert(Entry(source: source, isLoaded: true), as: digest) }

    private func insert(_ entry: Entry, as digest: String) {
        table.withLock { table in
            if let other = table.entries[digest], other.source != entry.source { return }
            table.insert(entry, as: digest)
            metrics.stored.set(table.entries.count)
        }
    }

    package func removeAll() {
        table.withLock { table in
            table = Table()
            metrics.stored.set(0)
        }
    }

    /// Ends the scripts that run at this node. Returns false if there is none.
    package func kill() -> Bool {
        kills.wrappingAdd(1, ordering: .relaxed)
        return longRuns.load(ordering: .relaxed) > 0
    }

    /// Call it on that loop.
    package func loop(_ loop: any EventLoop, _ budget: RequestBudget) -> ScriptLoop {
        if let known = loops.withLock({ $0[ObjectIdentifier(loop)] }) { return known.value }
        let made = NIOLoopBound(ScriptLoop(budget.turns(on: loop)), eventLoop: loop)
        loops.withLock { $0[ObjectIdentifier(loop)] = made }
        return made.value
    }
}

/// Programs that have lately behaved in some way. It is only a hint, so it forgets all when it is full.
struct ProgramSet: ~Copyable, Sendable {
    private let programs = Mutex<Set<ObjectIdentifier>>([])

    var isEmpty: Bool { programs.withLock { $0.isEmpty } }

    func contains(_ program: ScriptProgram) -> Bool { programs.withLock { $0.contains(ObjectIdentifier(program)) } }

    func set(_ program: ScriptProgram, _ isMember: Bool) {
        programs.withLock { programs in
            if programs.count > ScriptStore.maxScripts { programs = [] }
            if isMember {
                programs.insert(ObjectIdentifier(program))
            } else {
                programs.remove(ObjectIdentifier(program))
            }
        }
    }
}

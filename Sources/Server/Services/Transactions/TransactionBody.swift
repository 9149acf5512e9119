// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineAccessCore
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePorts
import SynclineScriptCore
import SynclineTelemetry

/// The requests of one transaction, and how far an attempt has performed them. It waits for nothing by itself.
final class TransactionBody {
    private static let killError = "ERR Script killed by user with SCRIPT KILL..."

    let transaction: RequestTransaction
    let host: ScriptHost?
    let isUse: Bool
    var plan = TransactionPlan()
    /// The scripts, in the order of the requests, with nil for a request that is no script. It is empty if none is.
    var programs: [ScriptStore.Lookup?] = []
    /// The work done since the last pause.
    var work = 0

    private(set) var runningScript: (any ScriptRun)?
    private(set) var results: [CacheResult] = []
    private(set) var resultBytes = 0
    /// The first answer that is a limit of Syncline's own. The other requests may remove what that one was to read or
    /// to copy, so their writes must not be committed.
    private(set) var exceededLimit: CacheResult?
    private(set) var calls = 0
    private(set) var hasMetChecks = false
    /// The number of times that the node's scripts had been killed when the running one first paused.
    private var kills: Int?
    /// The places of the scripts that were killed, which no later attempt runs either.
    private var killed: [Int] = []
    private(set) var hasPaused = false

    init(_ transaction: RequestTransaction, host: ScriptHost?, isUse: Bool) {
        self.transaction = transaction
        self.host = host
        self.isUse = isUse
    }

    var isDone: Bool { results.count == transaction.requests.count }

    /// A number that changes with each command.
    var progress: Int { results.count + calls + (runningScript?.calls ?? 0) }

    /// Its script, if it is nothing else.
    var script: ScriptProgram? { programs.count == 1 ? try? programs[0]?.get() : nil }

    /// Whether any request is expected to write. A script is, unless its last run has only read.
    var mayWrite: Bool {
        transaction.requests.indices.contains { place in
            guard case .script(let call) = transaction.requests[place] else {
                return !transaction.requests[place].writtenKeys.isEmpty
            }
            guard let host, case .success(let program)? = programs[place] else { return false }
            return !call.isReadOnly && !program.isReadOnly && !host.store.readers.contains(program)
        }
    }

    // MARK: An attempt

    func restart() {
        endScript()
        results = []
        results.reserveCapacity(transaction.requests.count)
        resultBytes = 0
        exceededLimit = nil
    }

    /// An absent key's version rises at its leader with each removal of a neighbour. The node's line has kept the one
    /// that was watched, so it tells more exactly whether the key has come and gone.
    func meetChecks(onLinesOf port: any CachePort) {
        let absent = transaction.checks.filter { $0.absentAt != nil }
        hasMetChecks = absent.allSatisfy { port.held($0.key, maxBytes: 0)?.version == $0.absentAt }
    }

    func failedCheck(on overlay: inout TransactionOverlay) -> CacheResult? {
        for check in transaction.checks where !overlay.meets(check, isFirst: !hasMetChecks) {
            return .checkFailed(check.key)
        }
        hasMetChecks = true
        return nil
    }

    /// Takes the next step of the requests. Returns what it waits for, if anything.
    func step(on overlay: inout TransactionOverlay, knowsKeys: Bool) -> TransactionRunner.Stop? {
        defer { work += overlay.takeTouchedBytes() / ScriptProgress.bytesPerStep }
        if let script = runningScript {
            defer { work += script.takeUsedSteps() }
            switch isKilled ? .ended(script.abort(Self.killError, on: &overlay)) : script.advance(on: &overlay) {
            case .ended(let reply): add(.scripted(reply))
            case .worked(let steps): work += steps
            case .needs(let keys): return .needs(keys)
            case .asks(let request): return ask(request, on: &overlay)
            case .consults(let question): return .consults(question)
            }
            return nil
        }
        let request = transaction.requests[results.count]
        if !transaction.commandEnds.isEmpty { overlay.forbidOverdraft() }
        if case .script(let call) = request, let host, let program = programs[results.count] {
            switch program {
            case .failure(let mistake): add(.scripted(.error(mistake.line)))
            case .success where killed.contains(results.count): add(.scripted(.error(Self.killError)))
            case .success(let program):
                overlay.save()
                runningScript = host.start(program, call, host)
            }
            return nil
        }
        if request.isListing { return ask(request, on: &overlay) }
        if !knowsKeys, case let missing = overlay.missing(for: request), !missing.isEmpty { return .needs(missing) }
        if let question = overlay.consultation(for: request) { return .consults(question) }
        let result = overlay.perform(request, isUse: !transaction.looks.contains(results.count))
        if !overlay.isWithinRequest { add(shownPart(of: result, at: results.count)) }
        return nil
    }

    @inline(never) private func ask(_ request: CacheRequest, on overlay: inout TransactionOverlay)
        -> TransactionRunner.Stop?
    {
        guard let result = overlay.list(request, showing: mayRead) else { return .asks(request) }
        answer(request, with: result, on: &overlay)
        return nil
    }

    /// Goes on with the answer to what it has asked about the cluster.
    func answer(_ request: CacheRequest, with result: CacheResult, on overlay: inout TransactionOverlay) {
        let amended = overlay.amend(result, to: request, showing: mayRead)
        if let runningScript { runningScript.answer(amended) } else { add(amended) }
    }

    func mayRead(_ key: CacheKey) -> Bool { host?.accessContext.login.may(.cache(.read, key)) == true }

    /// Performs the requests on an overlay with a source. Returns false if they have not come to their end.
    /// - Parameter isEnough: Whether a pipeline is to end with the command that has just ended.
    @inline(__always) func performAtOnce(
        on overlay: inout TransactionOverlay,
        while mayGoOn: (inout TransactionOverlay) -> Bool,
        until isEnough: (inout TransactionOverlay) -> Bool = { _ in false }
    ) -> Bool {
        var commands = 0
        while !isDone {
            guard case .none = step(on: &overlay, knowsKeys: true), !overlay.lacksKey, mayGoOn(&overlay) else {
                endScript()
                return false
            }
            guard commands < transaction.commandEnds.count, transaction.commandEnds[commands] == results.count else {
                continue
            }
            commands += 1
            if isEnough(&overlay) { break }
        }
        return true
    }

    /// Performs the requests again, now with the answers of the homes.
    func replay(_ places: Range<Int>, on overlay: inout TransactionOverlay) {
        for place in places {
            if case .announced = results[place] { continue }
            // The answer from behind a stub cannot be had again.
            if let key = transaction.requests[place].loneCollectionOperation?.key, !overlay.forwards(key) { continue }
            results[place] = shownPart(of: overlay.perform(transaction.requests[place], isUse: false), at: place)
        }
    }

    @inline(__always) private func shownPart(of result: consuming CacheResult, at place: Int) -> CacheResult {
        guard !transaction.parts.isEmpty, let part = transaction.parts[place] else { return result }
        return part.extract(from: result)
    }

    /// The overlay is inout only so that it is not copied.
    @inline(never) func summary(of overlay: inout TransactionOverlay) -> CacheResult {
        .transacted(overlay.summary(transaction.requests, results, calls: calls))
    }

    private func add(_ result: CacheResult) {
        if exceededLimit == nil, transaction.requests.count > 1 || transaction.requests[0].readsGroups {
            exceededLimit = limit(behind: result)
        }
        endScript()
        resultBytes += result.weight
        results.append(result)
        work += ScriptProgress.stepsPerCall / 10
    }

    /// A script that has caught the error and answers otherwise has done what its author meant.
    private func limit(behind result: CacheResult) -> CacheResult? {
        guard case .scripted(.error) = result else { return result.isLimit ? result : nil }
        return runningScript?.exceededLimit.map(CacheResult.failed)
    }

    // MARK: Long scripts

    /// From now on `SCRIPT KILL` ends the running script.
    func pause() {
        hasPaused = true
        work = 0
        guard runningScript != nil, kills == nil else { return }
        kills = host?.store.kills.load(ordering: .relaxed)
        host?.store.longRuns.wrappingAdd(1, ordering: .relaxed)
    }

    var isKilled: Bool { kills != nil && kills != host?.store.kills.load(ordering: .relaxed) }

    func endScript() {
        guard let ended = runningScript.take() else { return }
        calls += ended.calls
        if isKilled { killed.append(results.count) }
        if kills.take() != nil { host?.store.longRuns.wrappingSubtract(1, ordering: .relaxed) }
    }
}

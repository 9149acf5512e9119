// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineScriptCore
import SynclineServices

/// One job as a request to the services. It also stands in for Lua, as a script that reads and writes whole values.
/// All loops of a simulation run on one thread.
final class JobCall: ScriptRun, @unchecked Sendable {
    let exceededLimit: Problem? = nil
    /// Its number in the history.
    let number: Int
    /// The number of times that the script has run to its end.
    private(set) var runs = 0
    /// Whether the script has seen a write that the log lacked, as the later members of a round do.
    private(set) var hasFollowedOthers = false
    private(set) var hasListedAtLeader = false
    private(set) var hasListedPrefix = false
    /// Whether its node knew the newest feature level when it began. Until then no prefix is locked.
    var locksPrefix = false
    let job: ClientJob
    private let transactions: SimTransactions
    private let keys: [CacheKey]
    /// The other keys, if the script begins by looking for them in a listing.
    private let listed: [Int]
    /// What this run's listing has shown, and whether the leader has run it.
    private var listing: [CacheKey]?
    private var isAtLeader = false
    /// Whether the script is too long for a round.
    private let isLong: Bool
    /// The call of which this is one run. Several nodes may run it, and the last need not be the one that counts.
    private let original: JobCall?
    /// What this run has read.
    private var seen: [[Int]?] = []
    /// What is left of a run on lists, which may have to wait before each request.
    private var left: ArraySlice<(step: Int, request: CacheRequest)>?

    init(_ job: ClientJob, _ transactions: SimTransactions) {
        self.job = job
        self.transactions = transactions
        original = nil
        isLong = transactions.swarm.hasJobQueues && transactions.random.chance(1, in: 16)
        keys = job.steps.map { transactions.keys[$0.key].key }
        let lists = transactions.swarm.listsKeys && job.kind == .script
        listed = lists ? transactions.keys.indices.filter { key in !job.steps.contains { $0.key == key } } : []
        number = transactions.order.begin(job.steps + listed.map { SerialOrder.Step($0, .nothing) })
    }

    private init(runOf call: JobCall) {
        original = call
        number = call.number
        job = call.job
        transactions = call.transactions
        keys = call.keys
        listed = call.listed
        isLong = call.isLong
    }

    func makeRequest() -> CacheRequest {
        switch job.kind {
        case .read: return transactions.reading(job.steps[0].key)
        case .append: return transactions.requests(.append(SerialOrder.value([number])), on: job.steps[0].key)[0]
        case .evict: return .evict(keys[0])
        case .flush: return .clear(DatabaseSet(only: keys[0].database))
        case .consistentRead where !transactions.swarm.hasCollections: return .readMany(keys)
        case .consistentRead, .transaction:
            var transaction = RequestTransaction(requests: job.steps.flatMap { requests(for: $0, having: nil) })
            transaction.readsOnlyValues = transactions.random.chance(3, in: 4)
            return .transaction(transaction)
        case .script:
            // Some scripts use keys that they have not declared.
            let declared = keys.filter {
                $0.database == .zero && transactions.random.chance(transactions.swarm.hasJobQueues ? 5 : 9, in: 10)
            }
            return .script(
                ScriptCall(
                    body: .source(Array("return".utf8)),
                    keys: declared.map { Array($0.name) },
                    arguments: [SerialOrder.value([number])],
                    isReadOnly: false
                )
            )
        }
    }

    /// Returns the calls that wait behind this one on its connection.
    func drawFollowers() -> [(call: JobCall, transaction: RequestTransaction)] {
        guard transactions.swarm.hasJobQueues, job.kind == .script || job.kind == .transaction else { return [] }
        return (0..<transactions.draw([0, 0, 1, 3])).map { _ in
            let kind = transactions.draw([job.kind, job.kind, job.kind, .script, .transaction])
            let next = ClientJob(
                client: job.client,
                node: job.node,
                kind: kind,
                steps: transactions.drawSteps(for: kind)
            )
            let call = JobCall(next, transactions)
            return (call, call.makeRequest().asTransaction)
        }
    }

    private func requests(for step: SerialOrder.Step, having old: LineData?) -> [CacheRequest] {
        transactions.operations(step, of: number, old: old).flatMap { transactions.requests($0, on: step.key) }
    }

    func outcome(of result: CacheResult) -> SerialOrder.Outcome {
        switch result {
        case .read, .collected: return .done(seen: [result.seen])
        case .reads(let reads): return .done(seen: reads.map { SerialOrder.list($0.value) })
        case .written: return .done(seen: [])
        case .scripted(.array(let lists)): return .done(seen: lists.map(\.numbers))
        case .transacted(let done) where job.kind == .script: return outcome(of: done.results[0])
        case .transacted(let done):
            let places = job.steps.map { done.requests.firstIndex(of: transactions.reading($0.key)) }
            return .done(seen: places.map { $0.flatMap { done.results[$0].seen } })
        case .failed(let problem) where problem.kind == .unknown: return .unknown
        default: return .notDone
        }
    }

    // MARK: The script

    var usedMemory: Int { 0 }
    var calls: Int { keys.count }

    func advance(on overlay: inout TransactionOverlay) -> ScriptProgress {
        if !listed.isEmpty, listing == nil {
            isAtLeader = overlay.leader != nil
            return .asks(.keys(KeyPattern([UInt8(ascii: "*")])))
        }
        let missing = overlay.missing(for: .readMany(keys))
        guard missing.isEmpty else { return .needs(missing) }
        if transactions.swarm.hasCollections { return advanceOnLists(&overlay) }
        seen = []
        for (step, key) in zip(job.steps, keys) {
            guard case .read(let old) = overlay.perform(.read(key)) else { invariantFailure("a known key can be read") }
            seen.append(SerialOrder.list(old.value))
            if transactions.swarm.hasRounds, old.value?.count ?? 0 > transactions.keys[step.key].logged?.count ?? 0 {
                original?.hasFollowedOthers = true
            }
            for request in requests(for: step, having: LineData(value: old.value, version: old.version)) {
                _ = overlay.perform(request)
            }
        }
        return end()
    }

    /// Begins a run.
    func started() -> JobCall { JobCall(runOf: self) }

    /// Reads each key again after its change, and has seen nothing valid unless that shows the change.
    private func advanceOnLists(_ overlay: inout TransactionOverlay) -> ScriptProgress {
        if left == nil {
            seen = job.steps.map { _ in nil }
            left =
                job.steps.enumerated().flatMap { place, step in
                    let read = transactions.reading(step.key)
                    return ([read] + requests(for: step, having: nil).drop { $0 == read } + [read]).map {
                        (step: place, request: $0)
                    }
                }[...]
        }
        while let (place, request) = left?.first {
            if let question = overlay.consultation(for: request) { return .consults(question) }
            left?.removeFirst()
            guard let list = overlay.perform(request).seen else { continue }
            let step = job.steps[place]
            if let before = seen[place] {
                let kept = step.change == .append || step.change == .nothing ? before : []
                if list != kept + (step.leavesNumber ? [number] : []) { seen[place] = [-1] }
            } else {
                seen[place] = list
            }
        }
        return end()
    }

    private func end() -> ScriptProgress {
        original?.runs += 1
        // A name does not tell which list its key has.
        let isIsolated = isAtLeader || original?.locksPrefix == true
        seen += listed.map { isIsolated && listing?.contains(transactions.keys[$0].key) == false ? [] : nil }
        if isAtLeader {
            original?.hasListedAtLeader = true
        } else if isIsolated, listing != nil {
            original?.hasListedPrefix = true
        }
        return .ended(.array(seen.map { $0.map { .array($0.map { .integer(Int64($0)) }) } ?? .null }))
    }

    func takeUsedSteps() -> Int { isLong ? RoundLimits.memberSteps + 1 : ScriptProgress.stepsPerCall }

    func answer(_ result: CacheResult) { listing = if case .keys(let found) = result { found } else { [] } }

    func abort(_ message: String, on overlay: inout TransactionOverlay) -> ScriptReply {
        invariantFailure("nobody kills this script")
    }
}

extension CacheRequest {
    var asTransaction: RequestTransaction {
        if case .transaction(let transaction) = self { transaction } else { RequestTransaction(requests: [self]) }
    }
}

extension ScriptReply {
    fileprivate var numbers: [Int]? {
        guard case .array(let elements) = self else { return nil }
        return elements.map { if case .integer(let number) = $0 { Int(number) } else { -1 } }
    }
}

package import SynclineCacheCore
import SynclineCollectionCore
// SPDX-License-Identifier: Apache-2.0
import SynclineEncryption
import SynclineLoopSupport
import SynclinePrimitives

/// What an overlay has found out about its stubs for the next request, and how far that has come.
struct Consultations {
    var hasStubs = false
    var isTrial = false
    /// The findings, in the order in which the request needs them.
    var findings: [Finding] = []
    var progress = ProgramProgress()
    /// The questions for which a trial of the request had no finding.
    private(set) var unanswered: [Consultation] = []

    mutating func dropRequest() {
        findings = []
        progress = ProgramProgress()
    }

    /// Returns the operation's answer, or nil if the draft can give it.
    mutating func settle(_ operation: CollectionOperation?, of key: CacheKey, in draft: inout KeyDraft) -> CacheAnswer?
    {
        guard let question = draft.consultation(for: operation, of: key) else { return nil }
        guard findings.isEmpty else { return draft.take(findings.removeFirst(), for: operation) }
        unanswered.append(question)
        return .collection(.refused(.invalid), isChange: false)
    }
}

/// The keys of one command on an overlay.
private struct OverlayKeys: CollectionKeys {
    let keys: [CacheKey]
    var overlay = TransactionOverlay(encryption: nil)
    /// The cache's own refusal, which ends the program.
    var refusal: CacheRefusal?

    var count: Int { keys.count }
    var isTrial: Bool { overlay.consultations.isTrial }

    mutating func perform(_ operation: CollectionOperation, at place: Int) -> CollectionAnswer {
        switch overlay.write(keys[place], .collection(operation)).answer {
        case .collection(let answer, _): return answer
        case .refused(let reason):
            refusal = reason
            return .refused(.invalid)
        // The key is forwarded, and its home answers later.
        default: return .nothing
        }
    }

    mutating func store(_ value: CollectionValue, at place: Int) {
        let written = overlay.write(keys[place], value.exists ? .setCollection(value, expiry: .never) : .delete)
        if case .refused(let reason) = written.answer { refusal = reason }
    }
}

extension TransactionOverlay {
    /// Returns what has to be found out about a stub before the request can be performed.
    @inline(__always) package func consultation(for request: CacheRequest) -> Consultation? {
        consultations.hasStubs ? firstQuestion(of: request) : nil
    }

    @inline(never) private func firstQuestion(of request: CacheRequest) -> Consultation? {
        if let (key, operation) = request.loneCollectionOperation {
            guard consultations.findings.isEmpty, let line = line(of: key), line.forwarded == nil,
                CacheOperation.collection(operation).validateInPieces(key: key) == nil,
                encryption?.covers(key) != true || !operation.addsContent
            else { return nil }
            return line.draft.consultation(for: operation, of: key)
        }
        switch request {
        case .collections, .move:
            let stubs = request.consultedKeys.filter { line(of: $0)?.draft.current.collection?.isStub == true }
            // A stub that has been found whole raises no further question.
            let wholes = consultations.findings.count { if case .whole = $0 { true } else { false } }
            guard stubs.distinct.count > wholes else { return nil }
            // A request cannot wait, so it is tried on a copy until it has all its answers.
            var trial = self
            trial.events = EventLog(isOn: false)
            trial.consultations.isTrial = true
            _ = trial.perform(request)
            return trial.consultations.unanswered.first
        default: return nil
        }
    }

    /// Whether the last request has only paused. Its result then means nothing, and it has to be performed again.
    package var isWithinRequest: Bool { consultations.progress.isUnfinished }

    /// Returns the bytes by which keys have shrunk, or zero if it carries too little for that to matter. It is mutating
    /// only so that the overlay is not copied.
    mutating func freedBytes() -> Int {
        guard bytes >= 4 << 10 else { return 0 }
        return lines.reduce(0) { sum, line in
            guard line.isSeen, line.draft.isChanged, let base = line.base else { return sum }
            let left = line.draft.current.collection?.cost ?? line.draft.current.value?.count ?? 0
            return sum + max(0, (base.collection?.cost ?? base.value?.count ?? 0) - left)
        }
    }

    mutating func perform(_ request: CollectionRequest) -> CacheResult {
        var progress = exchange(&consultations.progress, with: ProgramProgress())
        var keys = OverlayKeys(keys: request.keys)
        swap(&self, &keys.overlay)
        defer { swap(&self, &keys.overlay) }
        let mark = keys.overlay.events.count
        defer {
            if keys.overlay.events.count > mark { request.program.nameEvents(in: &keys.overlay.events, since: mark) }
        }
        let answers: [CollectionAnswer]
        do { answers = try request.program.advance(&progress, on: &keys) } catch { answers = [.refused(error)] }
        if progress.isUnfinished { keys.overlay.count(bytes: LoopTurns.bytes) }
        keys.overlay.consultations.progress = progress
        return keys.refusal.map { .failed(Problem($0)) } ?? .collected(answers, keys: request.keys)
    }
}

extension CollectionProgram {
    /// Gives the events of its operations the names and the order that they have in Redis.
    fileprivate func nameEvents(in events: inout EventLog, since mark: Int) {
        switch self {
        case .each, .popFirst, .moveElement: break
        case .moveMember: events.reverse(since: mark)
        case .search(let search):
            events.rename(since: mark, to: search.isByRadiusCommand ? .georadiusstore : .geosearchstore)
        case .combine(let combination):
            let isSet = combination.type == .set
            let cause: ChangeCause =
                switch combination.kind {
                case _ where combination.range != nil: .zrangestore
                case .union: isSet ? .sunionstore : .zunionstore
                case .intersection: isSet ? .sinterstore : .zinterstore
                case .difference: isSet ? .sdiffstore : .zdiffstore
                }
            events.rename(since: mark, to: cause)
        }
    }
}

extension CacheRequest {
    var loneCollectionOperation: (key: CacheKey, operation: CollectionOperation)? {
        switch self {
        case .write(let key, .collection(let operation), _): (key, operation)
        case .collections(let request): request.loneRead.map { (request.keys[0], $0) }
        default: nil
        }
    }
}

extension CollectionOperation {
    /// Returns the number of bytes that take about as long to copy.
    func work(answering answer: CollectionAnswer, on collection: CacheCollection?) -> Int {
        let searched =
            switch action {
            case .insert, .positions, .removeEqual: collection?.count ?? 0
            default: 0
            }
        var compared = 0
        if case .scan(_, _, let pattern?) = action {
            compared = min(pattern.searchedBytes * (collection?.bytes ?? 0), KeyFilter.steps)
        }
        return 4_096 * memberCount + 4 * answer.weight + 32 * searched + compared
    }
}

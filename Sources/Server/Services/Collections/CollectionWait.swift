// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCollectionCore
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives

/// One blocking command. It makes ordinary attempts, and sleeps in the loop's `WaitingRoom` between them. It leaves
/// to earlier waiters, at any node, what those may take.
package final class CollectionWait {
    package static let maxKeys = 1_024
    /// What it takes to wait for a key, beyond its name.
    private static let keyBytes = 128
    private static let longestMilliseconds: UInt64 = 1 << 40
    /// A client that closes its side later than this after its command has given up.
    private static let promptClose = TimeAmount.milliseconds(100)

    let service: CacheService
    /// Its place in the room, once it has slept.
    var place: UInt64?
    private(set) var isAsleep = false
    private var request: CollectionRequest
    private let host: ScriptHost
    private let began: NIODeadline
    private var completion: ((CacheResult) -> Void)?
    private var timer: Scheduled<Void>?
    /// The version of each key for which it was last woken.
    private var tried: [CacheKey: CacheVersion] = [:]
    /// Its answer if the attempt that is under way finds nothing, once it may wait no longer.
    private var ending: CacheResult?
    private var hasLostClient = false
    private var reservation = Reservation()
    private var onFirstSleep: (() -> Void)?
    private var turn: WaitingTurn?
    /// The keys whose members its last attempt has left to earlier waiters, and whether one of those has gone since.
    private var yielded: [CacheKey] = []
    private var hasMovedUp = false
    /// The work that is next. Answers that come at once must not nest.
    private var next: (() -> Void)?
    private var isDriving = false

    init(
        _ request: CollectionRequest,
        by host: ScriptHost,
        service: CacheService,
        completion: @escaping (CacheResult) -> Void
    ) {
        self.request = request
        self.host = host
        self.service = service
        self.completion = completion
        began = service.loop.now
    }

    var keys: [CacheKey] { request.sources }
    private var room: WaitingRoom { host.loop.waitingRoom }

    var type: CollectionType {
        switch request.program {
        case .popFirst(let pop): pop.type
        case .each: .stream
        default: .list
        }
    }

    /// The consumer group for which it reads, if any.
    var group: [UInt8]? {
        if case .each(let reads) = request.program, case .group(let name, _) = reads[0].action { name } else { nil }
    }

    func begin() {
        do {
            let bytes = request.keys.reduce(0) { $0 + $1.bytes.count + Self.keyBytes }
            try reservation.grow(to: bytes, from: service.budget)
        } catch {
            return end(.failed(Problem(error)))
        }
        if let timeout = request.timeout.take(), (1...Self.longestMilliseconds).contains(timeout) {
            timer = service.loop.assumeIsolated().scheduleTask(in: .milliseconds(Int64(timeout))) { self.timeOut() }
        }
        turn = WaitingTurn(of: request, type: type, on: host.channels?.waiters)
        attempt(from: 0)
    }

    /// Calls `body` once it can miss nothing that is added later. For XREAD that is when it knows what `$` stands for.
    package func whenWatching(_ body: @escaping () -> Void) {
        if type == .stream, place == nil { onFirstSleep = body } else { body() }
    }

    /// Ends the wait as a timeout or with the problem. A pop that is under way is delivered instead.
    package func cancel(with problem: Problem? = nil) {
        let result = problem.map(CacheResult.failed) ?? .collected([], keys: [])
        ending = result
        if PlantedServiceBug.timeoutDropsPop.isPlanted { end(result) }
        if isAsleep { end(result) }
    }

    /// Ends the wait because its connection closes. A client that has named no timeout expects no empty answer.
    package func interrupt() {
        let text = "this connection is being closed, and the wait has taken nothing; wait again on a new one"
        cancel(with: timer == nil ? Problem(.unavailable, text) : nil)
    }

    /// The waiters before it may have gone without its knowing, so it takes what is still there.
    private func timeOut() {
        guard !yielded.isEmpty || !isAsleep, turn != nil else { return cancel() }
        turn?.leave()
        turn = nil
        let wasAsleep = exchange(&isAsleep, with: false)
        hasMovedUp = true
        cancel()
        if wasAsleep { attempt(from: 0) }
    }

    /// Ends the wait, and puts back what a pop that is under way takes.
    /// - Parameter mayStillRead: Whether the client may have closed only its side. It then gets what needed no wait.
    package func abandon(mayStillRead: Bool = false) {
        hasLostClient = !mayStillRead || place != nil || service.loop.now - began > Self.promptClose
        cancel()
    }

    func wake(for key: CacheKey, at version: CacheVersion) {
        guard isAsleep, tried.updateValue(version, forKey: key) != version else { return }
        isAsleep = false
        attempt(from: 0)
    }

    func end(_ result: CacheResult) {
        guard let completion = completion.take() else { return }
        isAsleep = false
        timer.take()?.cancel()
        reservation = Reservation()
        turn?.leave()
        room.remove(self)
        completion(result)
    }

    // MARK: Attempts

    private func attempt(from first: Int) {
        if first == 0 { (yielded, hasMovedUp) = ([], false) }
        next = { self.look(at: first) }
        guard !exchange(&isDriving, with: true) else { return }
        while let step = next.take() { step() }
        isDriving = false
    }

    private func look(at position: Int) {
        guard position < keys.count else { return sleep() }
        guard type != .stream else { return lookAtStreams() }
        guard !room.flowing.contains(keys[position]) || turn?.isFirst(at: position) == false else {
            return take(at: position)
        }
        service.perform(.read(keys[position]), part: .presence, isLookup: false) { [self] in
            guard case .read(let read) = $0 else { return end($0) }
            // As in Redis, a key that gets another type does not end a wait.
            let isWorthTrying = place == nil ? read.value != nil : read.collection?.type == type
            let members = read.collection?.type == type ? read.collection?.count : nil
            guard isWorthTrying, !hasLostClient, !yields(at: position, members: members) else {
                return attempt(from: position + 1)
            }
            take(at: position)
        }
    }

    /// Only a group's lag tells whether its earlier consumers leave any entries.
    private func lookAtStreams() {
        guard let group, let turn, !keys.indices.contains(where: turn.isFirst) else { return take(at: 0) }
        let question = CollectionOperation(.stream, .describe(StreamQuestion(.groups, of: group)))
        perform(CollectionRequest(keys: keys, program: .each(keys.map { _ in question }))) { [self] result in
            guard case .collected(let answers, _) = result else { return end(result) }
            let isAllTaken = answers.indices.allSatisfy { position in
                guard case .report(let report) = answers[position] else { return false }
                return report.groups[0].lag == 0 || yields(at: position, members: report.groups[0].lag)
            }
            guard isAllTaken else { return take(at: 0) }
            guard place == nil else { return sleep() }
            perform(showingUp) { [self] in
                if case .collected(let answers, _) = $0, !answers.contains(where: \.endsWait) {
                    sleep()
                } else {
                    end($0)
                }
            }
        }
    }

    /// - Parameter members: It is nil if only an attempt can tell.
    private func yields(at position: Int, members: Int?) -> Bool {
        guard let members, turn?.isFirst(at: position) == false else { return false }
        let mustYield = turn?.mustYield(at: position, members: members, on: service.loop) { [weak self] in
            self?.moveUp()
        }
        if mustYield == true { yielded.append(keys[position]) }
        return mustYield == true
    }

    private func moveUp() {
        guard !yielded.isEmpty else { return }
        hasMovedUp = true
        if exchange(&isAsleep, with: false) { attempt(from: 0) }
    }

    private func perform(_ request: CollectionRequest, completion: @escaping (CacheResult) -> Void) {
        service.perform(request, by: host, isUse: true) { result in
            if case .transacted(let done) = result { completion(done.results[0]) } else { completion(result) }
        }
    }

    private func take(at position: Int) {
        let key = keys[position]
        guard case .popFirst(let pop) = request.program else {
            return perform(timely) { [self] answered in
                guard case .collected(let answers, _) = answered else { return end(answered) }
                let hasFound = answers.contains(where: \.endsWait)
                room.notePop(of: key, hasSucceeded: hasFound)
                guard !hasFound else { return end(answered) }
                fixLastIDs(answers)
                sleep()
            }
        }
        guard position > 0 else { return take(by: pop, at: position) }
        // An earlier key may have got a member since it was looked at.
        service.popFirst(of: keys[...position].filter { !yielded.contains($0) }, by: pop, for: host) { [self] result in
            guard case .collected(let answers, let tried) = result else { return end(result) }
            switch answers.last {
            case .refused: take(by: pop, at: position)
            case let answer? where answer.endsWait: deliver(answer, by: pop, from: tried[answers.count - 1])
            default: passOver(position)
            }
        }
    }

    private func take(by pop: CollectionOperation, at position: Int) {
        service.pop(pop, from: keys[position], for: host) { [self] result in
            guard case .written(.collection(let answer, _), _) = result else { return end(result) }
            guard answer.endsWait, place == nil || answer != .refused(.wrongType) else { return passOver(position) }
            deliver(answer, by: pop, from: keys[position])
        }
    }

    private func passOver(_ position: Int) {
        room.notePop(of: keys[position], hasSucceeded: false)
        attempt(from: position + 1)
    }

    private func deliver(_ answer: CollectionAnswer, by pop: CollectionOperation, from key: CacheKey) {
        room.notePop(of: key, hasSucceeded: answer.memberCount > 0)
        guard hasLostClient, let popped = PoppedMembers(from: key, by: pop, answer: answer) else {
            return end(.collected([answer], keys: [key]))
        }
        service.port.putBack(popped)
        sleep()
    }

    /// The request as it would be made now, so that a delivery does not seem idle for as long as it was waited for.
    private var timely: CollectionRequest {
        guard group != nil, case .each(let reads) = request.program else { return request }
        let waited = Instant(service.loop.now).since(Instant(began)).milliseconds
        let later = reads.map { read in
            guard case .group(let name, let action) = read.action else { return read }
            let options = place != nil && read.isGroupRead ? read.options.union(.isRepeated) : read.options
            return CollectionOperation(.stream, .group(name, action.delayed(by: waited)), options: options)
        }
        return CollectionRequest(keys: request.keys, program: .each(later))
    }

    /// A request that takes nothing, and only notes that the consumer has asked.
    private var showingUp: CollectionRequest {
        guard case .each(let reads) = request.program else { return request }
        let empty = reads.map { read in
            guard case .group(let name, .deliver(let consumer, _, _)) = read.action else { return read }
            return CollectionOperation(
                .stream,
                .group(name, .redeliver(to: consumer, after: .last, count: 1)),
                options: read.options
            )
        }
        return CollectionRequest(keys: request.keys, program: .each(empty))
    }

    /// XREAD's `$` stands for the last id at its first look.
    private func fixLastIDs(_ answers: [CollectionAnswer]) {
        guard case .each(var reads) = request.program else { return }
        for case (let position, .id(let last)) in answers.enumerated() {
            reads[position] = CollectionOperation(
                .stream,
                .read(Selection(.keys(start: last.next?.bytes, end: nil), limit: request.limit))
            )
        }
        request.program = .each(reads)
    }

    private func sleep() {
        if hasMovedUp, !yielded.isEmpty, !hasLostClient { return attempt(from: 0) }
        if let ending { return end(ending) }
        turn?.join()
        isAsleep = true
        onFirstSleep.take()?()
        room.admit(self)
    }
}

extension CollectionAnswer {
    fileprivate var endsWait: Bool {
        switch self {
        case .members(let members): members.count > 0
        case .refused: true
        default: false
        }
    }
}

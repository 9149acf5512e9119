// SPDX-License-Identifier: Apache-2.0
import NIOCore
package import SynclineCacheCore
package import SynclineCollectionCore
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives

/// A command for collections, with its keys.
package struct CollectionRequest: Sendable, Equatable {
    package let keys: [CacheKey]
    package var program: CollectionProgram
    /// The milliseconds for which it may wait outside a transaction, with zero for no limit.
    package var timeout: UInt64?
    /// The most entries of each stream after a wait, or a negative number for all.
    package var limit = -1

    package init(keys: [CacheKey], program: CollectionProgram) {
        self.keys = keys
        self.program = program
    }

    /// Its operation, if all that it does is to read one key at once.
    package var loneRead: CollectionOperation? {
        guard keys.count == 1, timeout == nil, case .each(let operations) = program, !operations[0].isWrite else {
            return nil
        }
        return operations[0].mayNeedProgram ? nil : operations[0]
    }

    var writtenKeys: [CacheKey] { Array(keys[program.writtenPlaces(of: keys.count)]) }

    /// The keys whose members it may show.
    var sources: [CacheKey] {
        switch program {
        case .each, .popFirst: keys
        case .moveElement, .moveMember, .search: [keys[0]]
        case .combine(let combination): keys.dropLast(combination.goal == .store ? 1 : 0)
        }
    }
}

extension CacheRequest {
    var readsGroups: Bool { if case .collections(let request) = self { request.program.readsGroups } else { false } }

    package var isPop: Bool {
        switch self {
        case .write(_, .collection(let operation), _): operation.isPop
        case .collections(let request): if case .popFirst = request.program { true } else { false }
        default: false
        }
    }

    /// Returns what the request has taken, if it is a pop.
    package func popped(in result: CacheResult) -> PoppedMembers? {
        switch (self, result) {
        case (.write(let key, let operation, _), .written(let answer, _)):
            return PoppedMembers(from: key, by: operation, answer: answer)
        case (.collections(let request), .collected(let answers, let keys)):
            guard case .popFirst(let pop) = request.program, let answer = answers.last else { return nil }
            return PoppedMembers(from: keys[answers.count - 1], by: pop, answer: answer)
        default: return nil
        }
    }
}

extension CacheResult {
    /// Whether it refuses for its size what Redis would have done.
    var isLimit: Bool {
        switch self {
        case .written(.collection(.refused(let refusal), _), _): refusal.isLimit
        case .collected(let answers, _): if case .refused(let refusal) = answers.last { refusal.isLimit } else { false }
        case .failed(let problem): problem.kind == .limit
        default: false
        }
    }

    /// What a transaction has taken, if it has changed nothing else. Putting that back undoes all of it.
    package var poppedInTransaction: [PoppedMembers] {
        guard case .transacted(let done) = self, done.messages.isEmpty else { return [] }
        var found: [PoppedMembers] = []
        for (request, result) in zip(done.requests, done.results) {
            guard request.isPop || request.isListing || !request.readKeys.isEmpty else { return [] }
            if let popped = request.popped(in: result) { found.append(popped) }
        }
        return found
    }
}

extension Members {
    /// The bytes that they count for in a reply, which also stand for the work of writing each.
    package var weight: Int { bytes + 64 * count }
}

extension CollectionAnswer {
    package var memberCount: Int { if case .members(let members) = self { members.count } else { 0 } }
    var weight: Int { if case .members(let members) = self { members.weight } else { bytes } }
}

extension CacheService {
    func perform(
        _ request: CollectionRequest,
        by host: ScriptHost?,
        isUse: Bool,
        completion: @escaping (CacheResult) -> Void
    ) {
        if case .popFirst(let pop) = request.program {
            return popFirst(of: request.keys, by: pop, for: host, completion: completion)
        }
        let transact = {
            self.run(RequestTransaction(requests: [.collections(request)]), host, isUse: isUse, completion)
        }
        if request.keys.count == 1, case .each(let operations) = request.program, operations[0].isWrite {
            return write(request.keys[0], .collection(operations[0]), CacheWriteOptions()) { written in
                switch written {
                case .answered(.collection(.refused(let refusal), _), _) where refusal.needsProgram: transact()
                case .answered(.collection(let answer, _), _): completion(.collected([answer], keys: request.keys))
                default: completion(CacheResult(written))
                }
            }
        }
        guard let operation = request.loneRead else { return transact() }
        let key = request.keys[0]
        if let refusal = CacheOperation.collection(operation).validateInPieces(key: key) {
            return completion(.failed(Problem(refusal)))
        }
        let answer = { [budget] (found: CollectionAnswer) in
            completion(
                budget.hasRoom(for: found.bytes)
                    ? .collected([found], keys: request.keys) : .failed(Problem(budget.shortfall(of: found.bytes)))
            )
        }
        perform(.read(key), isUse: isUse) { [self] result in
            guard case .read(let read) = result else { return completion(result) }
            guard let collection = read.collection else {
                return answer(read.value == nil ? operation.evaluate(on: nil).answer : .refused(.wrongType))
            }
            if let found = collection.answer(operation) { return answer(found) }
            port.consult(Consultation(key, at: read.version, operation: operation), timeout: timeout) { [self] in
                switch $0 {
                case .whole(let whole): answer(operation.evaluate(on: whole.value).answer)
                case .fromHome(let found): answer(found.answer)
                // The key keeps changing, so the read takes its turn among the writes at the home.
                case nil where CacheOperation.collection(operation).needsPieces: transact()
                case nil:
                    write(key, .collection(operation), CacheWriteOptions()) {
                        switch $0 {
                        case .answered(.collection(let found, _), _): answer(found)
                        case .answered(.refused(.answerTooLong), _): transact()
                        case .failed(.unknown(let reason)):
                            completion(.failed(Problem(CacheFailure.unavailable(reason: reason))))
                        default: completion(CacheResult($0))
                        }
                    }
                }
            }
        }
    }

    /// Answers as a write does. Only a pop that is too large for one becomes a transaction.
    func pop(
        _ pop: CollectionOperation,
        from key: CacheKey,
        for host: ScriptHost?,
        completion: @escaping (CacheResult) -> Void
    ) {
        write(key, .collection(pop), CacheWriteOptions()) { [self] written in
            guard case .answered(.collection(.refused(let refusal), _), _) = written, refusal.needsProgram else {
                return completion(CacheResult(written))
            }
            let request = CollectionRequest(keys: [key], program: .popFirst(pop))
            run(RequestTransaction(requests: [.collections(request)]), host) { result in
                guard case .transacted(let done) = result else { return completion(result) }
                guard case .collected(let answers, _) = done.results[0] else { return completion(done.results[0]) }
                completion(.written(.collection(answers[0], isChange: answers[0].memberCount > 0), version: .zero))
            }
        }
    }

    /// Chooses among the keys and pops in one step.
    func popFirst(
        of keys: [CacheKey],
        by pop: CollectionOperation,
        for host: ScriptHost?,
        completion: @escaping (CacheResult) -> Void
    ) {
        guard keys.count > 1 else {
            return self.pop(pop, from: keys[0], for: host) { result in
                guard case .written(.collection(let answer, _), _) = result else { return completion(result) }
                completion(.collected([answer], keys: keys))
            }
        }
        let request = CollectionRequest(keys: keys, program: .popFirst(pop))
        var transaction = RequestTransaction(requests: [.collections(request)])
        transaction.lonePops = [0]
        run(transaction, host, isUse: true) { result in
            if case .transacted(let done) = result { completion(done.results[0]) } else { completion(result) }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

/// The keys of one command, by their positions. Whoever provides them makes all its changes one step.
package protocol CollectionKeys {
    var count: Int { get }
    /// Whether only the questions that a program asks are of interest, and not its result.
    var isTrial: Bool { get }

    mutating func perform(_ operation: CollectionOperation, at place: Int) -> CollectionAnswer

    /// Replaces whatever the key has, and its expiry. An empty collection removes the key.
    mutating func store(_ value: CollectionValue, at place: Int)
}

/// How far a long command has come.
package struct ProgramProgress: Sendable {
    indirect enum Stage: Sendable {
        case combining(Combination, Combination.Lookups)
        case drawing(Draw, place: Int)
        case searching(NearbySearch)
        case reading(GroupRead)
    }

    var stage: Stage?

    package init() {}

    package var isUnfinished: Bool { if case .some = stage { true } else { false } }

    package var bytes: Int {
        switch stage {
        case .combining(_, let lookups): lookups.result.bytes
        case .drawing(let draw, _): draw.bytes
        case .searching(let search): search.bytes
        case .reading(let read): read.bytes
        case nil: 0
        }
    }
}

/// A command as operations on its keys. One that is refused has changed nothing, unless it `readsGroups`.
package enum CollectionProgram: Sendable, Equatable {
    /// One operation for each key.
    case each([CollectionOperation])
    /// A removal from the first key that has members.
    case popFirst(CollectionOperation)
    /// A move from the first list to the second, which may be the same key.
    case moveElement(fromHead: Bool, toHead: Bool)
    /// A move from the first set to the second, which must be another key.
    case moveMember([UInt8])
    case combine(Combination)
    indirect case search(NearbySearch)

    /// Returns the places that it may change among so many keys.
    package func writtenPlaces(of count: Int) -> Range<Int> {
        switch self {
        case .each(let operations): operations.contains(where: \.isWrite) ? 0..<count : 0..<0
        case .popFirst, .moveElement, .moveMember: 0..<count
        case .combine(let combination): combination.goal == .store ? count - 1..<count : 0..<0
        case .search: 1..<count
        }
    }

    /// Whether a limit may refuse it after some of its parts, so that its changes have to be dropped.
    package var readsGroups: Bool { if case .each(let operations) = self { operations[0].isGroupRead } else { false } }

    /// Returns one answer, or for the first two cases one for each key that was used.
    package func run(on keys: inout some CollectionKeys, limits: CollectionLimits = CollectionLimits())
        throws(CollectionRefusal) -> [CollectionAnswer]
    {
        var progress = ProgramProgress()
        while true {
            let answers = try advance(&progress, on: &keys, limits: limits)
            if !progress.isUnfinished { return answers }
        }
    }

    /// Does a few milliseconds of `run`. The answers mean nothing while the progress is unfinished.
    package func advance(
        _ progress: inout ProgramProgress,
        on keys: inout some CollectionKeys,
        limits: CollectionLimits = CollectionLimits()
    ) throws(CollectionRefusal) -> [CollectionAnswer] {
        switch progress.stage.take() {
        case nil: return try begin(&progress, on: &keys, limits: limits)
        case .combining(let combination, let lookups):
            return [try combination.resume(lookups, &progress, on: &keys, limits: limits)]
        case .drawing(var draw, let place):
            try draw.advance(on: &keys, at: place, limits: limits)
            if !draw.isDone { progress.stage = .drawing(draw, place: place) }
            return Array(repeating: .nothing, count: place) + [.members(draw.drawn)]
        case .searching(var search):
            if let answer = search.advance(on: &keys, limits: limits) { return [answer] }
            progress.stage = .searching(search)
            return []
        case .reading(let read): return try keys.go(on: read, &progress, limits: limits)
        }
    }

    private func begin(_ progress: inout ProgramProgress, on keys: inout some CollectionKeys, limits: CollectionLimits)
        throws(CollectionRefusal) -> [CollectionAnswer]
    {
        switch self {
        case .each(let operations) where operations.count == 1 && operations[0].mayNeedProgram:
            return [try keys.take(operations[0], at: 0, &progress)]
        case .each(let operations):
            // No stream may deliver if a later one lacks the group. The refusal stands in the place of that key.
            for case (let place, .group(let name, _)) in operations.map(\.action).enumerated() where keys.count > 1 {
                let answer = keys.perform(.init(.stream, .group(name, .pending(PendingFilter(count: 0)))), at: place)
                if case .refused = answer { return Array(repeating: .nothing, count: place) + [answer] }
            }
            guard !readsGroups else { return try keys.go(on: GroupRead(operations), &progress, limits: limits) }
            return try operations.indices.map { place throws(CollectionRefusal) in
                try keys.ask(operations[place], at: place)
            }
        case .popFirst(let operation):
            var answers: [CollectionAnswer] = []
            for place in 0..<keys.count where answers.last ?? .nothing == .nothing {
                answers.append(try keys.take(operation, at: place, &progress))
            }
            return answers
        case .moveElement(let fromHead, let toHead): return [try keys.moveElement(fromHead: fromHead, toHead: toHead)]
        case .moveMember(let name): return [try keys.moveMember(name)]
        case .combine(let combination): return [try combination.begin(&progress, on: &keys, limits: limits)]
        case .search(var search):
            try search.begin(on: &keys)
            progress.stage = .searching(search)
            return try advance(&progress, on: &keys, limits: limits)
        }
    }
}

extension CollectionKeys {
    @discardableResult
    mutating func ask(_ operation: CollectionOperation, at place: Int) throws(CollectionRefusal) -> CollectionAnswer {
        let answer = perform(operation, at: place)
        if case .refused(let refusal) = answer { throw refusal }
        return answer
    }

    fileprivate mutating func go(
        on read: consuming GroupRead,
        _ progress: inout ProgramProgress,
        limits: CollectionLimits
    )
        throws(CollectionRefusal) -> [CollectionAnswer]
    {
        try read.advance(on: &self, limits: limits)
        guard !read.isDone else { return read.answers }
        progress.stage = .reading(read)
        return []
    }

    /// Carries out a pop or a sample, in several operations if it is too large for one.
    fileprivate mutating func take(_ operation: CollectionOperation, at place: Int, _ progress: inout ProgramProgress)
        throws(CollectionRefusal) -> CollectionAnswer
    {
        do { return try ask(operation, at: place) } catch { guard error.needsProgram else { throw error } }
        let type = operation.type
        if case .sample(let count, let sampling, let seed) = operation.action,
            case .count(let size) = try ask(.init(type, .count), at: place), count < size || sampling != .removing
        {
            progress.stage = .drawing(try Draw(count, from: type, by: sampling, seed: seed), place: place)
            return .done
        }
        let taken = if case .remove(let selection, _) = operation.action { selection } else { Selection() }
        let members = try ask(.init(type, .read(taken)), at: place)
        try ask(.init(type, .remove(taken, returnsMembers: false)), at: place)
        return members
    }

    /// The push comes first, since only that can be refused. A list that rotates thus also keeps its expiry.
    fileprivate mutating func moveElement(fromHead: Bool, toHead: Bool) throws(CollectionRefusal) -> CollectionAnswer {
        let end = Selection(isReversed: !fromHead, limit: 1)
        guard case .members(let moved) = try ask(.init(.list, .read(end)), at: 0) else { return .nothing }
        try ask(.init(.list, .push(moved.all.map(\.name), atHead: toHead, creates: true), options: .move), at: 1)
        try ask(.init(.list, .remove(end, returnsMembers: false)), at: 0)
        return .members(moved)
    }

    fileprivate mutating func moveMember(_ name: [UInt8]) throws(CollectionRefusal) -> CollectionAnswer {
        guard try ask(.init(.set, .count), at: 0) != .count(0) else { return .count(0) }
        try ask(.init(.set, .count), at: 1)
        guard try ask(.init(.set, .lengths(of: [name])), at: 0) == .counts([0]) else { return .count(0) }
        try ask(.init(.set, .put([Member(name: name)], replaces: false), options: .move), at: 1)
        return try ask(.init(.set, .delete([name])), at: 0)
    }
}

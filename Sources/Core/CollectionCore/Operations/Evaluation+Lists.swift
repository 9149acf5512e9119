// SPDX-License-Identifier: Apache-2.0

extension Evaluation {
    mutating func push(_ elements: [[UInt8]], atHead: Bool, creates: Bool) throws(CollectionRefusal) -> CollectionAnswer
    {
        guard value.exists || creates else { return .count(0) }
        return try insert(atHead ? elements.reversed() : elements, at: atHead ? 0 : value.count)
    }

    mutating func insert(_ element: [UInt8], beside pivot: [UInt8], isAfter: Bool) throws(CollectionRefusal)
        -> CollectionAnswer
    {
        var search = Search(for: pivot)
        search.limit = 1
        guard let rank = positions(of: search).first else { return .count(value.exists ? -1 : 0) }
        return try insert([element], at: isAfter ? rank + 1 : rank)
    }

    private mutating func insert(_ elements: [[UInt8]], at rank: Int) throws(CollectionRefusal) -> CollectionAnswer {
        for element in elements { try admit(bytes: element.count) }
        edits.append(.splice(rank..<rank, ItemTree(elements)))
        return .count(value.count + elements.count)
    }

    mutating func replace(at position: Int, with element: [UInt8]) throws(CollectionRefusal) -> CollectionAnswer {
        guard value.exists else { throw .noKey }
        let rank = position < 0 ? value.count + position : position
        guard (0..<value.count).contains(rank) else { throw .noIndex }
        try admit(bytes: element.count, replacing: value.items.withItem(at: rank) { $0.count })
        edits.append(.splice(rank..<rank + 1, ItemTree([element])))
        return .done
    }

    mutating func trim(to kept: Range<Int>) -> CollectionAnswer {
        let kept = kept.isEmpty ? 0..<0 : kept
        remove(kept.upperBound..<value.count)
        remove(0..<kept.lowerBound)
        return .done
    }

    func positions(of search: Search) -> [Int] {
        var found: [Int] = []
        var compared = 0
        var matches = 0
        search.element.withUnsafeBytes { element in
            value.items.visit(reversed: search.isReversed) { item in
                guard compared < search.reach, found.count < search.limit else { return false }
                compared += 1
                guard item.equals(element) else { return true }
                matches += 1
                if matches > search.skipped { found.append(search.isReversed ? value.count - compared : compared - 1) }
                return true
            }
        }
        return found
    }

    /// Removes runs of matches from the tail on, so that no edit moves those of the next.
    mutating func removeEqual(_ search: Search) -> CollectionAnswer {
        let found = positions(of: search)
        if found.count > 1_024, let first = found.first, let last = found.last {
            let ranks = min(first, last)..<max(first, last) + 1
            // One pass costs less than so many edits.
            var kept = TreeBuilder()
            search.element.withUnsafeBytes { element in
                value.items[ranks].forEachLeaf { for item in $0 { kept.append(item, if: !item.equals(element)) } }
            }
            edits.append(.splice(ranks, kept.finish()))
            return .count(found.count)
        }
        var run = 0..<0
        for rank in search.isReversed ? found : found.reversed() {
            let isNeighbour = rank + 1 == run.lowerBound
            if !isNeighbour { remove(run) }
            run = rank..<(isNeighbour ? run.upperBound : rank + 1)
        }
        remove(run)
        return .count(found.count)
    }
}

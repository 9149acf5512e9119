// SPDX-License-Identifier: Apache-2.0

// The steps that keep an array a binary min-heap. `placed` is told where each element that was touched ends up.
extension PagedArray {
    @inline(__always)
    package mutating func siftUp(
        from start: Int,
        by precedes: (Element, Element) -> Bool,
        placed: (Element, Int) -> Void = { _, _ in }
    ) {
        let moved = self[start]
        var index = start
        while index > 0 {
            let parent = (index - 1) / 2
            guard precedes(moved, self[parent]) else { break }
            self[index] = self[parent]
            placed(self[index], index)
            index = parent
        }
        if index != start { self[index] = moved }
        placed(moved, index)
    }

    @inline(__always)
    private mutating func siftDown(
        from start: Int,
        by precedes: (Element, Element) -> Bool,
        placed: (Element, Int) -> Void = { _, _ in }
    ) {
        let moved = self[start]
        var index = start
        while 2 * index + 1 < count {
            var child = 2 * index + 1
            if child + 1 < count, precedes(self[child + 1], self[child]) { child += 1 }
            guard precedes(self[child], moved) else { break }
            self[index] = self[child]
            placed(self[index], index)
            index = child
        }
        if index != start { self[index] = moved }
        placed(moved, index)
    }

    @inline(__always)
    package mutating func removeFromHeap(
        at index: Int,
        by precedes: (Element, Element) -> Bool,
        placed: (Element, Int) -> Void = { _, _ in }
    ) {
        let last = removeLast()
        guard index < count else { return }
        self[index] = last
        siftDown(from: index, by: precedes, placed: placed)
        siftUp(from: index, by: precedes, placed: placed)
    }
}

// SPDX-License-Identifier: Apache-2.0

extension Array {
    /// Empties the array and keeps its room, as `removeAll(keepingCapacity:)` does. That allocates even for an empty
    /// array when something else holds its storage, and costs four times as much for a single element.
    @inline(__always)
    package mutating func clear() {
        if count > 8 { removeAll(keepingCapacity: true) }
        while !isEmpty { removeLast() }
    }

    /// Empties an array that is used again and again, and keeps its room unless a burst has made that large.
    @inline(__always)
    package mutating func clear(keeping bytes: Int) {
        if capacity * MemoryLayout<Element>.stride > bytes { self = [] } else { clear() }
    }

    /// Gives back the room of an array that has lost most of its elements, which it would never do by itself.
    package mutating func releaseSpareRoom() {
        if capacity > 4 * count + 16 { self = withUnsafeBufferPointer { Array($0) } }
    }
}

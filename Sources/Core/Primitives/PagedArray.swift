// SPDX-License-Identifier: Apache-2.0

/// An array that grows and shrinks a page at a time. While a copy lives, a change copies one page and their list.
package struct PagedArray<Element>: RandomAccessCollection, MutableCollection {
    private static var pageBits: Int { 8 }
    private static var pageSize: Int { 1 << pageBits }

    /// The pages, of which the first keeps its room, so that a short array allocates as little as a plain one.
    private var pages: [[Element]] = []
    package private(set) var count = 0

    package init() {}

    package var startIndex: Int { 0 }
    package var endIndex: Int { count }
    package var memoryBytes: Int { pages.count * (pages.last?.capacity ?? 0) * MemoryLayout<Element>.stride }

    package subscript(index: Int) -> Element {
        @inline(__always) _read { yield pages[index >> Self.pageBits][index & (Self.pageSize - 1)] }
        @inline(__always) _modify { yield &pages[index >> Self.pageBits][index & (Self.pageSize - 1)] }
    }

    package mutating func append(_ element: Element) {
        let page = count >> Self.pageBits
        if page == pages.count {
            pages.append([])
            if page > 0 { pages[page].reserveCapacity(Self.pageSize) }
        }
        pages[page].append(element)
        count += 1
    }

    package mutating func removeLast() -> Element {
        count -= 1
        let element = pages[count >> Self.pageBits].removeLast()
        if count > 0, count & (Self.pageSize - 1) == 0 {
            pages.removeLast()
            pages.releaseSpareRoom()
        }
        return element
    }

    package mutating func popLast() -> Element? { count == 0 ? nil : removeLast() }
}

extension PagedArray: Sendable where Element: Sendable {}

// SPDX-License-Identifier: Apache-2.0

/// Numbered batches that wait for a writer's thread, which takes them in groups that share one sync.
struct BatchQueue<Item: Sendable>: Sendable {
    typealias Batch = (number: UInt64, bytes: Int, items: [Item])

    private var batches: [Batch] = []
    private var lastNumber: UInt64 = 0
    /// The bytes in the queue, including the group that is being written.
    private(set) var bytes = 0

    var isEmpty: Bool { batches.isEmpty }

    mutating func append(_ items: [Item], bytes: Int) -> UInt64 {
        lastNumber += 1
        self.bytes += bytes
        batches.append((lastNumber, bytes, items))
        return lastNumber
    }

    /// Takes the oldest batch, and as many of the following ones as fit into `limit` bytes.
    mutating func takeGroup(limit: Int) -> [Batch] {
        var (count, bytes) = (0, 0)
        for batch in batches {
            if count > 0, bytes + batch.bytes > limit { break }
            bytes += batch.bytes
            count += 1
        }
        if count == batches.count { return exchange(&batches, with: []) }
        defer { batches.removeFirst(count) }
        return Array(batches[..<count])
    }

    mutating func finished(_ group: [Batch]) { bytes -= group.reduce(0) { $0 + $1.bytes } }
}

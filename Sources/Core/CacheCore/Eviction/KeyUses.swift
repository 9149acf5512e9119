// SPDX-License-Identifier: Apache-2.0

/// The 32 bits of a key's hash by which its uses are reported and remembered. Keys that share them share their uses.
package struct KeyTag: Sendable, Equatable {
    /// The bits, which are never zero.
    let bits: UInt32

    init(_ hash: UInt64) { bits = max(1, UInt32(truncatingIfNeeded: hash)) }
}

/// The keys that a node's clients have used since it last told their home.
struct RecentHits: Sendable {
    static var capacity: Int { 2_048 }

    /// An open-addressed set, or no cells at all if no policy asks for uses.
    private var cells: [UInt32]
    private(set) var tags: [KeyTag] = []

    init(isWanted: Bool) { cells = isWanted ? Array(repeating: 0, count: Self.capacity) : [] }

    /// A key that finds no cell is left out, and a popular one gets into the next report.
    @inline(__always) mutating func note(_ hash: UInt64) {
        guard !cells.isEmpty else { return }
        let tag = KeyTag(hash)
        for step in 0..<8 {
            let place = (Int(tag.bits) &+ step) & (Self.capacity - 1)
            if cells[place] == tag.bits { return }
            guard cells[place] == 0 else { continue }
            cells[place] = tag.bits
            return tags.append(tag)
        }
    }

    mutating func take() -> [KeyTag] {
        defer { self = RecentHits(isWanted: true) }
        return tags
    }
}

/// The times at which a shard's keys were last read, as its home has learned them. They are in cluster milliseconds.
struct KeyUses: Sendable {
    private static var partBits: Int { 4 }

    /// The parts, each of which grows by itself.
    private var parts: [UseTable] = []

    func age(of tag: KeyTag, at stamp: UInt64) -> UInt64? {
        parts.isEmpty ? nil : parts[Self.part(tag)].age(of: tag, at: stamp)
    }

    mutating func note(_ tag: KeyTag, at stamp: UInt64, keys: Int) {
        if parts.isEmpty { parts = Array(repeating: UseTable(), count: 1 << Self.partBits) }
        parts[Self.part(tag)].note(tag, at: stamp, keys: keys >> Self.partBits)
    }

    /// Forgets all uses when the store has lost most of its keys, since it is then far from evicting.
    mutating func shrink(toKeys keys: Int) {
        if (parts.first?.capacity ?? 0) << Self.partBits > 16 * keys + 4_096 { parts = [] }
    }

    private static func part(_ tag: KeyTag) -> Int { Int(tag.bits >> (32 - partBits)) }
}

private struct UseTable: Sendable {
    private struct Cell {
        var tag: UInt32 = 0
        var time: UInt32 = 0
    }

    private static var ways: Int { 8 }

    /// Groups of `ways` cells. A full group forgets its oldest use.
    private var cells: [Cell] = []

    var capacity: Int { cells.count }

    private func group(_ tag: UInt32) -> Range<Int> {
        let first = Int(tag) & (cells.count - Self.ways)
        return first..<first + Self.ways
    }

    /// Returns nil if no read of the key is remembered.
    func age(of tag: KeyTag, at stamp: UInt64) -> UInt64? {
        guard !cells.isEmpty, let place = group(tag.bits).first(where: { cells[$0].tag == tag.bits }) else {
            return nil
        }
        return UInt64(UInt32(truncatingIfNeeded: stamp) &- cells[place].time)
    }

    /// - Parameter keys: The number of keys beyond which the table does not grow.
    mutating func note(_ tag: KeyTag, at stamp: UInt64, keys: Int) {
        if cells.isEmpty { cells = Array(repeating: Cell(), count: Self.ways) }
        let now = UInt32(truncatingIfNeeded: stamp)
        var oldest = group(tag.bits).lowerBound
        for place in group(tag.bits) {
            if cells[place].tag == tag.bits || cells[place].tag == 0 {
                return cells[place] = Cell(tag: tag.bits, time: now)
            }
            if now &- cells[place].time > now &- cells[oldest].time { oldest = place }
        }
        guard cells.count < keys else { return cells[oldest] = Cell(tag: tag.bits, time: now) }
        // Each group parts into two, so every use finds a cell.
        let old = cells
        cells = Array(repeating: Cell(), count: 2 * old.count)
        for cell in old where cell.tag != 0 {
            note(KeyTag(UInt64(cell.tag)), at: UInt64(cell.time), keys: 0)
        }
        note(tag, at: stamp, keys: keys)
    }
}

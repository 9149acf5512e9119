// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// What a home remembers of lines nobody may hold: who wrote last, and whether several nodes read it. A fixed number of
/// cells, each of the latest key that fell on it; forgetting costs a message, never correctness.
struct LineHistory: Sendable {
    private struct Cell: Sendable {
        var hash: UInt64 = 0
        var writer: NodeID?
        var isShared = false
        /// The low half of the home's next gid at that write.
        var gid: UInt32 = 0
    }

    private var cells: [Cell]

    init(cells count: Int) { cells = Array(repeating: Cell(), count: max(1, count)) }

    private func place(_ hash: UInt64) -> Int { Int(truncatingIfNeeded: hash % UInt64(cells.count)) }

    func lastWriter(_ hash: UInt64) -> NodeID? {
        let cell = cells[place(hash)]
        return cell.hash == hash ? cell.writer : nil
    }

    /// Returns how many gids the home has taken since the last write, if that was the node's.
    func age(ofWrite hash: UInt64, by node: NodeID, at gid: UInt64) -> UInt32? {
        lastWriter(hash) == node ? UInt32(truncatingIfNeeded: gid) &- cells[place(hash)].gid : nil
    }

    func isShared(_ hash: UInt64) -> Bool {
        let cell = cells[place(hash)]
        return cell.hash == hash && cell.isShared
    }

    mutating func noteWrite(_ hash: UInt64, by node: NodeID, at gid: UInt64) {
        cells[place(hash)] = Cell(hash: hash, writer: node, gid: UInt32(truncatingIfNeeded: gid))
    }

    /// A second node read the line while the first held it alone.
    mutating func noteShared(_ hash: UInt64) {
        let place = place(hash)
        if cells[place].hash != hash { cells[place] = Cell(hash: hash) }
        cells[place].isShared = true
    }
}

// SPDX-License-Identifier: Apache-2.0

/// Goes through a table for an encoder: once to see whether it is an array, and again for what it holds.
struct TableWalk {
    let table: Handle
    private(set) var isMeasured = false
    private(set) var count = 0
    /// The highest key, while all keys are whole numbers from 1 on.
    private(set) var highestKey: Int? = 0
    /// The encoder decides this when the table has been measured.
    var isArray = false
    /// How many entries `next` has given.
    private(set) var visited = 0
    private var position = 0

    init(_ table: Handle) { self.table = table }

    mutating func measureNext(_ lua: ScriptMachine) {
        guard let entry = lua.entry(of: table, from: &position) else { return (isMeasured, position) = (true, 0) }
        count += 1
        guard case .number(let number) = entry.key, let key = Int32(exactly: number), key >= 1 else {
            return highestKey = nil
        }
        highestKey = highestKey.map { max($0, Int(key)) }
    }

    /// An array also gives its holes.
    mutating func next(_ lua: ScriptMachine) -> (key: Value, value: Value)? {
        visited += 1
        guard isArray else { return lua.entry(of: table, from: &position) }
        return visited > highestKey ?? 0 ? nil : (.integer(visited), lua.rawGet(table, .integer(visited)))
    }
}

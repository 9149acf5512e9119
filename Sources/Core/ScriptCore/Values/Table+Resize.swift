// SPDX-License-Identifier: Apache-2.0

extension Table {
    /// The array has at most two to the power of this many places.
    private static let arrayBits = 26

    /// The sizes for all present keys and one more: the array is the longest that would be more than half full.
    func sizes(adding newKey: Value) -> (array: Int, nodes: Int) {
        // Each element counts the whole keys above one power of two and up to the next.
        var counts = InlineArray<27, Int>(repeating: 0)
        var total = 0
        func count(_ key: Value) {
            total += 1
            guard case .number(let number) = key, let index = Int32(exactly: number) else { return }
            if index >= 1, index <= 1 << Self.arrayBits { counts[32 - (index - 1).leadingZeroBitCount] += 1 }
        }
        for index in array.indices where !array[index].isNil { count(.integer(index + 1)) }
        for node in nodes where !node.value.isNil { count(node.key) }
        count(newKey)

        var (size, inArray, below) = (0, 0, 0)
        for bits in 0...Self.arrayBits where counts[bits] > 0 {
            below += counts[bits]
            if below > (1 << bits) / 2 { (size, inArray) = (1 << bits, below) }
        }
        return (size, Self.nodeCount(for: total - inArray))
    }

    static func nodeCount(for keys: Int) -> Int {
        keys <= 1 ? keys : 1 << (Int.bitWidth - (keys - 1).leadingZeroBitCount)
    }

    /// The sizes must leave room for every key.
    mutating func resize(array arraySize: Int, nodes nodeCount: Int, fuel: inout Int) throws {
        let former = nodes
        let floor = fuel - ScriptLimits.unbrokenSteps
        nodes = nodeCount == 0 ? [] : [Node](repeating: Node(), count: nodeCount)
        freeEnd = nodeCount
        fuel -= Cost.allocation + (array.count + arraySize) / 4 + former.count + nodeCount / 2

        func move(_ key: Value, _ value: Value) throws {
            if let index = arrayIndex(of: key) { return array[index] = value }
            let hadRoom = insert(key, value, fuel: &fuel)
            precondition(hadRoom, "A table was resized to less than it holds.")
            guard fuel > floor else { throw Fault.fatal("the script has a table in which too many keys collide") }
        }
        if arraySize > array.count {
            array.reserveCapacity(arraySize)
            array.append(contentsOf: repeatElement(.none, count: arraySize - array.count))
        } else if arraySize < array.count {
            let whole = array
            array = Array(whole[..<arraySize])
            for index in arraySize..<whole.count where !whole[index].isNil {
                try move(.integer(index + 1), whole[index])
            }
        }
        for node in former.reversed() where !node.value.isNil { try move(node.key, node.value) }
    }
}

// SPDX-License-Identifier: Apache-2.0

extension ScriptMachine {
    /// Throws unless a string of this length would fit. A library function asks this for what it is building.
    func require(_ length: Int) throws {
        guard length <= ScriptLimits.string else {
            throw Fault.fatal("a string of a script may have at most \(ScriptLimits.string) bytes")
        }
        guard length <= memoryLimit - usedMemory else { throw outOfMemory }
    }

    private var outOfMemory: Fault { .fatal("the script needs more than \(memoryLimit) bytes of memory") }

    func charge(_ bytes: Int) throws {
        guard bytes <= memoryLimit - usedMemory else { throw outOfMemory }
        usedMemory += bytes
        fuel -= Cost.allocation
    }

    func spend(onBytes count: Int) { fuel -= count / Cost.bytesPerStep }

    /// Adds to a string that a library function is building, if the whole of it would still fit.
    func append(_ bytes: ArraySlice<UInt8>, to output: inout [UInt8]) throws {
        try require(output.count + bytes.count)
        output += bytes
        fuel -= 1 + bytes.count / Cost.bytesPerStep
    }

    /// Makes the stack reach up to this slot.
    @inline(__always)
    func reserveStack(upTo end: Int) throws {
        if end > stack.count { try growStack(upTo: end) }
    }

    private func growStack(upTo end: Int) throws {
        let added = end + end / 4 - stack.count
        try charge(added * Self.bytesPerSlot)
        stack.reserveAhead(added)
        stack.append(contentsOf: repeatElement(.none, count: added))
    }

    /// A slot also pays a share for the frames, whose number has its own limit.
    private static let bytesPerSlot = MemoryLayout<Value>.stride + 8

    // MARK: Objects

    func makeString(_ bytes: [UInt8]) throws -> Value { try makeString(bytes, hash: StringTable.hash(bytes[...])) }

    func makeString(_ text: String) throws -> Value { try makeString(Array(text.utf8)) }

    func makeString(_ bytes: ArraySlice<UInt8>) throws -> Value { try makeString(Array(bytes)) }

    private func makeString(_ bytes: [UInt8], hash: UInt32) throws -> Value {
        fuel -= Cost.allocation + bytes.count / Cost.bytesPerStep
        if let known = strings.find(bytes[...], hash: hash, fuel: &fuel) { return .string(known) }
        try require(bytes.count)
        try charge(StringTable.Entry.overhead + bytes.count)
        return .string(strings.add(bytes, hash: hash))
    }

    func makeTable(items: Int = 0, fields: Int = 0) throws -> Handle {
        var table = Table()
        let nodeCount = Table.nodeCount(for: fields)
        try charge(Table.byteCount(arraySize: items, nodeCount: nodeCount))
        if items + fields > 0 { try table.resize(array: items, nodes: nodeCount, fuel: &fuel) }
        return tables.add(table)
    }

    /// The table has the size that it would have if the items had been added one by one.
    func makeArray<Item>(_ items: [Item], _ convert: (Item) throws -> Value) throws -> Value {
        let table = try makeTable(items: Table.nodeCount(for: items.count))
        for (index, item) in items.enumerated() {
            let value = try convert(item)
            tables[table].array[index] = value
        }
        return .table(table)
    }

    func makeClosure(_ closure: Closure) throws -> Value {
        try charge(closure.byteCount)
        return .closure(closures.add(closure))
    }

    /// Returns the function that the chunk is. Its code and constants stay as long as one of its closures does.
    func load(_ shared: SharedChunk) throws -> Value {
        try charge(shared.byteCount)
        let chunk = chunks.add(LoadedChunk(shared: shared, constants: constants.count))
        for constant in shared.chunk.constants {
            switch constant {
            case .plain(let value): constants.append(value)
            case .string(let bytes, let hash): constants.append(try makeString(bytes, hash: hash))
            }
        }
        return try makeClosure(Closure(chunk: chunk, prototype: shared.chunk.prototypes.last!))
    }

    // MARK: Garbage

    /// Garbage may be as much as what is in use, but at most half of the room that is left.
    func planCollection() {
        collectionThreshold = usedMemory + min(max(usedMemory, 1 << 18), (memoryLimit - usedMemory) / 2)
    }

    /// Returns false if the collection has to go on in the next slice.
    func collectGarbage() throws -> Bool {
        var collector = Collector(self)
        // A small heap is not worth a pause, however few steps are left.
        for _ in 0..<16 where collector.advance(self) { return true }
        return try attend(to: collector)
    }

    func finishCollection(liveBytes: Int, liveConstants: [Value]) {
        usedMemory = liveBytes + (stack.count - Self.keptSlots) * Self.bytesPerSlot
        constants = liveConstants
        for index in frames.indices { frames[index].constants = chunks[frames[index].chunk].constants }
        fuel -= frames.count
        planCollection()
    }
}

// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A string that estimates how many different elements it has been given, in the two forms that Redis has for it.
///
/// A header of 16 bytes is followed by 16,384 registers. The dense form gives each six bits, and the sparse one has
/// runs of equal registers.
package struct HyperLogLog: Sendable {
    /// What an element makes of a counter: one register gets this value at least.
    package struct Mark: Sendable, Equatable {
        fileprivate let register: Int
        fileprivate let value: UInt8
    }

    package static let registerCount = 1 << 14
    /// The highest value of a register, which is one more than the bits of a hash that do not choose it.
    package static let highestValue = 51
    static let headerBytes = 16
    static let denseBytes = headerBytes + registerCount * 6 / 8
    private static let magic = Array("HYLL".utf8)
    private static let sparseBytes = 3_000

    private(set) var bytes: [UInt8]

    /// Makes an empty one for an absent key. Only the header is checked.
    package init(_ value: [UInt8]?) throws(CacheRefusal) {
        bytes = value ?? Self.magic + [1] + Array(repeating: 0, count: 11) + Run(length: Self.registerCount).bytes
        guard bytes.count >= Self.headerBytes, bytes.starts(with: Self.magic),
            bytes[4] == 1 || bytes[4] == 0 && bytes.count == Self.denseBytes
        else { throw .notHyperLogLog }
    }

    private var isDense: Bool { bytes[4] == 0 }

    /// The estimate that Redis has left in the header, unless a change has outdated it.
    package var knownCount: UInt64? {
        bytes[15] & 0x80 != 0 ? nil : bytes[8..<16].reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }

    package func registers() throws(CacheRefusal) -> [UInt8] { try Self.registers(ofUnion: [self]) }

    /// Raises each of the registers to its own. Returns false if it is damaged.
    private func add(to registers: UnsafeMutableBufferPointer<UInt8>) -> Bool {
        guard !isDense else {
            addDense(to: registers)
            return true
        }
        var (offset, first) = (Self.headerBytes, 0)
        while let run = Run(in: bytes, at: &offset) {
            guard first + run.length <= Self.registerCount else { return false }
            if run.value > 0 {
                for place in first..<first + run.length { registers[place] = max(registers[place], run.value) }
            }
            first += run.length
        }
        return first == Self.registerCount && offset == bytes.count
    }

    // MARK: Changing

    /// Returns whether any register has risen.
    @discardableResult
    mutating func raise(_ marks: [Mark]) throws(CacheRefusal) -> Bool {
        var sparse = isDense || marks.isEmpty ? [] : try registers()
        var hasRisen = false
        for mark in marks where mark.value > (isDense ? denseRegister(mark.register) : sparse[mark.register]) {
            hasRisen = true
            if !isDense, !raiseSparse(mark) { makeDense(sparse) }
            if isDense { setDense(mark.register, to: mark.value) } else { sparse[mark.register] = mark.value }
        }
        if hasRisen { forgetCount() }
        return hasRisen
    }

    mutating func forgetCount() { bytes[15] |= 0x80 }

    /// Takes in what the others have counted.
    mutating func merge(_ others: [HyperLogLog]) throws(CacheRefusal) {
        let highest = try Self.registers(ofUnion: others)
        if !isDense, others.contains(where: \.isDense) { makeDense(try registers()) }
        try raise(highest.enumerated().filter { $1 > 0 }.map { Mark(register: $0, value: $1) })
        forgetCount()
    }

    package static func registers(ofUnion counters: [HyperLogLog]) throws(CacheRefusal) -> [UInt8] {
        var highest = [UInt8](repeating: 0, count: registerCount)
        let areWhole = highest.withUnsafeMutableBufferPointer { highest in counters.allSatisfy { $0.add(to: highest) } }
        guard areWhole else { throw .damagedHyperLogLog }
        return highest
    }

    // MARK: The dense form

    /// The lowest bits of a register come first.
    private func denseRegister(_ register: Int) -> UInt8 {
        let first = Self.headerBytes + register * 6 / 8
        let pair = UInt16(bytes[first]) | (first + 1 < bytes.count ? UInt16(bytes[first + 1]) << 8 : 0)
        return UInt8(pair >> (register * 6 % 8) & 63)
    }

    /// Takes the four registers of three bytes at a time.
    private func addDense(to registers: UnsafeMutableBufferPointer<UInt8>) {
        bytes.withUnsafeBytes { bytes in
            for group in 0..<Self.registerCount / 4 {
                // The word begins one byte early, so that the last one ends with the string.
                let word = bytes.loadUnaligned(fromByteOffset: Self.headerBytes &+ 3 &* group &- 1, as: UInt32.self)
                for place in 0..<4 {
                    let value = UInt8(truncatingIfNeeded: UInt32(littleEndian: word) &>> (8 + 6 * place) & 63)
                    registers[4 &* group &+ place] = max(registers[4 &* group &+ place], value)
                }
            }
        }
    }

    private mutating func setDense(_ register: Int, to value: UInt8) {
        let first = Self.headerBytes + register * 6 / 8
        let flipped = UInt16(denseRegister(register) ^ value) << (register * 6 % 8)
        bytes[first] ^= UInt8(flipped & 0xff)
        if flipped > 0xff { bytes[first + 1] ^= UInt8(flipped >> 8) }
    }

    private mutating func makeDense(_ registers: [UInt8]) {
        bytes = Array(bytes[..<Self.headerBytes]) + repeatElement(0, count: Self.denseBytes - Self.headerBytes)
        bytes[4] = 0
        for (register, value) in registers.enumerated() where value > 0 { setDense(register, to: value) }
    }

    // MARK: The sparse form

    /// Splits the register's run. Returns false, and changes nothing, if the form has no room for that.
    private mutating func raiseSparse(_ mark: Mark) -> Bool {
        guard mark.value <= Run.highestValue else { return false }
        var previous = Self.headerBytes
        var start = Self.headerBytes
        var end = start
        var first = 0
        while let run = Run(in: bytes, at: &end) {
            if mark.register < first + run.length {
                let before = Run(value: run.value, length: mark.register - first)
                let after = Run(value: run.value, length: run.length - before.length - 1)
                let pieces = before.bytes + Run(value: mark.value, length: 1).bytes + after.bytes
                let growth = pieces.count - (end - start)
                // Another program may have left a longer string, whose every change would take long.
                guard bytes.count + growth <= Self.sparseBytes else { return false }
                bytes.replaceSubrange(start..<end, with: pieces)
                joinRuns(from: previous)
                return true
            }
            first += run.length
            previous = start
            start = end
        }
        return false
    }

    /// Redis looks at five runs after a split, and equal counters have equal bytes only if the same is done here.
    private mutating func joinRuns(from first: Int) {
        var start = first
        for _ in 0..<5 {
            var middle = start
            guard let run = Run(in: bytes, at: &middle) else { return }
            var end = middle
            if run.value > 0, let next = Run(in: bytes, at: &end), next.value == run.value,
                run.length + next.length <= Run.longestOfValue
            {
                bytes.replaceSubrange(start..<end, with: Run(value: run.value, length: run.length + next.length).bytes)
            } else {
                start = middle
            }
        }
    }
}

/// Equal registers in the sparse form: `00llllll` and `01llllll llllllll` are zeros, and `1vvvvvll` has a value.
private struct Run {
    static let highestValue: UInt8 = 32
    static let longestOfValue = 4

    var value: UInt8 = 0
    let length: Int

    var bytes: [UInt8] {
        guard length > 0 else { return [] }
        let rest = length - 1
        if value > 0 { return [0x80 | (value - 1) << 2 | UInt8(rest)] }
        return rest < 64 ? [UInt8(rest)] : [0x40 | UInt8(rest >> 8), UInt8(rest & 0xff)]
    }
}

extension Run {
    /// Returns nil if the bytes end.
    fileprivate init?(in bytes: [UInt8], at offset: inout Int) {
        guard offset < bytes.count, case let head = bytes[offset], head >> 6 != 1 || offset + 1 < bytes.count else {
            return nil
        }
        switch head >> 6 {
        case 0: self.init(length: Int(head) + 1)
        case 1: self.init(length: (Int(head & 63) << 8 | Int(bytes[offset + 1])) + 1)
        default: self.init(value: (head >> 2 & 31) + 1, length: Int(head & 3) + 1)
        }
        offset += head >> 6 == 1 ? 2 : 1
    }
}

extension HyperLogLog {
    /// Returns the marks of the elements without those that an earlier one covers, and never more than the registers.
    package static func marks(of elements: some Sequence<UnsafeRawBufferPointer>) -> [Mark] {
        var highest = LookupTable<Int, UInt8>()
        let marks = elements.lazy.map(Mark.init).reduce(into: [Mark]()) { marks, mark in
            guard mark.value > highest[mark.register] ?? 0 else { return }
            highest[mark.register] = mark.value
            marks.append(mark)
        }
        return marks.count <= registerCount ? marks : marks.filter { $0.value == highest[$0.register] }
    }
}

extension HyperLogLog.Mark: ByteCodable {
    /// Hashes with MurmurHash64A, by Austin Appleby, and Redis' seed.
    fileprivate init(of element: UnsafeRawBufferPointer) {
        let factor: UInt64 = 0xc6a4_a793_5bd1_e995
        func mixed(_ word: UInt64) -> UInt64 { word ^ word >> 47 }
        var hash = 0xadc8_3b19 ^ UInt64(element.count) &* factor
        let whole = element.count / 8 * 8
        for offset in stride(from: 0, to: whole, by: 8) {
            let word = UInt64(littleEndian: element.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
            hash = (hash ^ (mixed(word &* factor) &* factor)) &* factor
        }
        if whole < element.count {
            hash = (hash ^ element[whole...].reversed().reduce(0) { $0 << 8 | UInt64($1) }) &* factor
        }
        hash = mixed(mixed(hash) &* factor)
        register = Int(hash % UInt64(HyperLogLog.registerCount))
        value = UInt8(min((hash >> 14).trailingZeroBitCount + 1, HyperLogLog.highestValue))
    }

    package func encode(into writer: inout ByteWriter) {
        writer.u16(UInt16(register))
        writer.u8(value)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        register = Int(try reader.u16())
        value = try reader.u8()
        try reader.require(register < HyperLogLog.registerCount && value <= HyperLogLog.highestValue, "register")
    }
}

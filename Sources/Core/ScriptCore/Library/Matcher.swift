// SPDX-License-Identifier: Apache-2.0

/// Looks for the first match of a pattern. It backtracks with a list of its own, so it can pause between any two steps.
struct Matcher {
    enum Outcome { case undecided, found, absent }

    private struct Capture {
        var start: Int
        /// Nil for `()`, which captures a position.
        var end: Int?
    }

    /// An item with a quantifier, whose other lengths are tried if the rest of the pattern fails.
    private struct Choice {
        var item: Range<Int>
        var isLazy: Bool
        /// Where its shortest match ends, and where the one ends that is being tried.
        var shortest: Int
        var current: Int
        var captureCount: Int
        var openCaptures: UInt32
    }

    let subject: [UInt8]
    private let pattern: ArraySlice<UInt8>
    private let isPlain: Bool
    let isAnchored: Bool
    /// Once it is found, the match reaches from `start` to `position`.
    private(set) var start = 0
    private(set) var position = 0
    private var cursor = 0
    private var captures: [Capture] = []
    /// Each capture that has not been closed has its bit set.
    private var openCaptures: UInt32 = 0
    private var choices: [Choice] = []
    /// Whether the last choice is still taking as much as it can.
    private var isExpanding = false

    init(_ subject: [UInt8], _ pattern: [UInt8], from start: Int, isPlain: Bool = false, mayAnchor: Bool = true) {
        self.subject = subject
        self.isPlain = isPlain
        isAnchored = mayAnchor && !isPlain && pattern[padded: 0] == "^"
        self.pattern = isPlain ? pattern[...] : pattern.beforeZero.dropFirst(isAnchored ? 1 : 0)
        restart(at: start)
    }

    mutating func restart(at start: Int) {
        (self.start, position, cursor, openCaptures) = (start, start, pattern.startIndex, 0)
        if !captures.isEmpty { captures.removeAll(keepingCapacity: true) }
        if !choices.isEmpty { choices.removeAll(keepingCapacity: true) }
    }

    /// Takes at least one step, and goes on while the machine has steps left.
    mutating func search(_ lua: ScriptMachine) throws -> Outcome {
        repeat {
            lua.fuel -= 1
            if start > subject.count { return .absent }
            if isExpanding {
                expand(lua)
            } else if cursor == pattern.endIndex {
                return .found
            } else if try !(isPlain ? takeLiteral() : takeItem(lua)), !backtrack(lua) {
                if isAnchored { return .absent }
                restart(at: start + 1)
            }
        } while lua.fuel > 0
        return .undecided
    }

    // MARK: Captures

    var captureCount: Int { captures.count }

    /// A pattern without captures has the whole match as its first.
    func capture(_ index: Int, _ lua: ScriptMachine) throws -> Value {
        if index == 0, captures.isEmpty { return try lua.makeString(subject[start..<position]) }
        guard index < captures.count else { throw lua.error("invalid capture index") }
        guard openCaptures >> index & 1 == 0 else { throw lua.error("unfinished capture") }
        guard let end = captures[index].end else { return .integer(captures[index].start + 1) }
        return try lua.makeString(subject[captures[index].start..<end])
    }

    private mutating func openCapture(_ lua: ScriptMachine) throws {
        guard captures.count < ScriptLimits.captures else { throw lua.error("too many captures") }
        let isPosition = pattern[padded: cursor + 1] == ")"
        if !isPosition { openCaptures |= 1 << captures.count }
        captures.append(Capture(start: position, end: nil))
        cursor += isPosition ? 2 : 1
    }

    private mutating func closeCapture(_ lua: ScriptMachine) throws {
        guard openCaptures != 0 else { throw lua.error("invalid pattern capture") }
        let index = 31 - openCaptures.leadingZeroBitCount
        openCaptures &= ~(1 << index)
        captures[index].end = position
        cursor += 1
    }

    // MARK: Items

    private mutating func takeLiteral() -> Bool {
        guard position < subject.count, subject[position] == pattern[cursor] else { return false }
        (position, cursor) = (position + 1, cursor + 1)
        return true
    }

    /// Matches the item at the cursor and moves on. Returns false if it does not match.
    private mutating func takeItem(_ lua: ScriptMachine) throws -> Bool {
        let second = pattern[padded: cursor + 1]
        switch pattern[cursor] {
        case "(": try openCapture(lua)
        case ")": try closeCapture(lua)
        case "$" where cursor + 1 == pattern.endIndex:
            cursor += 1
            return position == subject.count
        case "%" where second == "b": return try takeBalanced(lua)
        case "%" where second == "f": return try takeFrontier(lua)
        case "%" where second.isDigit: return try takeCaptured(second.digit - 1, lua)
        default: return try takeClass(lua)
        }
        return true
    }

    private mutating func takeClass(_ lua: ScriptMachine) throws -> Bool {
        let item = try characterClass(at: cursor, lua)
        let quantifier = pattern[padded: item.upperBound]
        let isLazy = quantifier == "-"
        let isMatch = !isLazy && matches(item, at: position, lua)
        guard isLazy || quantifier == "*" || quantifier == "+" || quantifier == "?" else {
            (position, cursor) = (position + 1, item.upperBound)
            return isMatch
        }
        cursor = item.upperBound + 1
        guard isLazy || isMatch else { return quantifier != "+" }
        guard choices.count < ScriptLimits.quantifiers else { throw lua.error("pattern too complex") }
        let shortest = quantifier == "+" ? position + 1 : position
        if isMatch { position += 1 }
        let choice = Choice(
            item: item,
            isLazy: isLazy,
            shortest: shortest,
            current: position,
            captureCount: captures.count,
            openCaptures: openCaptures
        )
        choices.append(choice)
        isExpanding = isMatch && quantifier != "?"
        return true
    }

    private mutating func expand(_ lua: ScriptMachine) {
        let item = choices[choices.count - 1].item
        repeat {
            isExpanding = matches(item, at: position, lua)
            if isExpanding { position += 1 }
        } while isExpanding && lua.fuel > 0
        choices[choices.count - 1].current = position
    }

    /// Goes back to the last choice that has another length. Returns false if there is none.
    private mutating func backtrack(_ lua: ScriptMachine) -> Bool {
        while let choice = choices.last {
            if choice.isLazy ? matches(choice.item, at: choice.current, lua) : choice.current > choice.shortest {
                position = choice.current + (choice.isLazy ? 1 : -1)
                choices[choices.count - 1].current = position
                (cursor, openCaptures) = (choice.item.upperBound + 1, choice.openCaptures)
                captures.removeLast(captures.count - choice.captureCount)
                return true
            }
            choices.removeLast()
        }
        return false
    }

    private mutating func takeBalanced(_ lua: ScriptMachine) throws -> Bool {
        guard cursor + 3 < pattern.endIndex else { throw lua.error("unbalanced pattern") }
        let (opener, closer) = (pattern[cursor + 2], pattern[cursor + 3])
        guard position < subject.count, subject[position] == opener else { return false }
        var (depth, end) = (1, position + 1)
        while depth > 0, end < subject.count {
            depth += subject[end] == closer ? -1 : subject[end] == opener ? 1 : 0
            end += 1
        }
        lua.spend(onBytes: end - position)
        (position, cursor) = (end, cursor + 4)
        return depth == 0
    }

    private mutating func takeFrontier(_ lua: ScriptMachine) throws -> Bool {
        guard pattern[padded: cursor + 2] == "[" else { throw lua.error("missing '[' after '%f' in pattern") }
        let set = try characterClass(at: cursor + 2, lua)
        cursor = set.upperBound
        return !contains(set, position == 0 ? 0 : subject[position - 1]) && contains(set, subject[padded: position])
    }

    private mutating func takeCaptured(_ index: Int, _ lua: ScriptMachine) throws -> Bool {
        guard captures.indices.contains(index), openCaptures >> index & 1 == 0 else {
            throw lua.error("invalid capture index")
        }
        guard let end = captures[index].end else { return false }
        let text = subject[captures[index].start..<end]
        lua.spend(onBytes: text.count)
        guard subject[position...].starts(with: text) else { return false }
        (position, cursor) = (position + text.count, cursor + 2)
        return true
    }

    // MARK: Classes

    /// The part of the pattern that stands for one character.
    private func characterClass(at start: Int, _ lua: ScriptMachine) throws -> Range<Int> {
        if pattern[start] == "%" {
            guard start + 1 < pattern.endIndex else { throw lua.error("malformed pattern (ends with '%')") }
            return start..<start + 2
        }
        guard pattern[start] == "[" else { return start..<start + 1 }
        var end = start + (pattern[padded: start + 1] == "^" ? 2 : 1)
        repeat {
            guard end < pattern.endIndex else {
                lua.fuel -= end - start
                throw lua.error("malformed pattern (missing ']')")
            }
            end += pattern[end] == "%" ? 2 : 1
        } while pattern[padded: end] != "]"
        lua.fuel -= (end - start) / 2
        return start..<end + 1
    }

    private func matches(_ item: Range<Int>, at index: Int, _ lua: ScriptMachine) -> Bool {
        lua.fuel -= 1 + item.count / 4
        guard index < subject.count else { return false }
        return switch pattern[item.lowerBound] {
        case ".": true
        case "%": Self.belongs(subject[index], toClass: pattern[item.lowerBound + 1])
        case "[": contains(item, subject[index])
        default: pattern[item.lowerBound] == subject[index]
        }
    }

    private func contains(_ set: Range<Int>, _ byte: UInt8) -> Bool {
        let isNegated = pattern[set.lowerBound + 1] == "^"
        var index = set.lowerBound + (isNegated ? 2 : 1)
        while index < set.upperBound - 1 {
            let isMatch: Bool
            if pattern[index] == "%" {
                (isMatch, index) = (Self.belongs(byte, toClass: pattern[index + 1]), index + 2)
            } else if pattern[index + 1] == "-", index + 3 < set.upperBound {
                (isMatch, index) = (pattern[index] <= byte && byte <= pattern[index + 2], index + 3)
            } else {
                (isMatch, index) = (pattern[index] == byte, index + 1)
            }
            if isMatch { return !isNegated }
        }
        return isNegated
    }

    private static func belongs(_ byte: UInt8, toClass letter: UInt8) -> Bool {
        let isMember: Bool
        switch letter.lowered {
        case "a": isMember = byte.isLetter
        case "c": isMember = byte.isControl
        case "d": isMember = byte.isDigit
        case "l": isMember = byte.isLower
        case "p": isMember = byte > 32 && byte < 127 && !byte.isAlphanumeric
        case "s": isMember = byte.isSpace
        case "u": isMember = byte.isUpper
        case "w": isMember = byte.isAlphanumeric
        case "x": isMember = byte.hexDigit != nil
        case "z": isMember = byte == 0
        default: return byte == letter
        }
        return isMember == letter.isLower
    }
}

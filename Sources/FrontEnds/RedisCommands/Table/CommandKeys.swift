// SPDX-License-Identifier: Apache-2.0

/// The places of a command's keys among its words, of which the name is the place 0.
package enum CommandKeys: Sendable {
    case keyless
    /// A negative end counts from the back, where -1 is the last word.
    case range(from: Int, through: Int, step: Int = 1)
    /// A word that says how many keys follow it.
    case counted(at: Int)
    /// A destination, and then such a word.
    case firstAndCounted
    /// A source, and the destination behind the last STORE or STOREDIST.
    case firstAndStored
    /// The first half of what follows STREAMS.
    case streams

    package static let first = range(from: 1, through: 1)
    static let second = range(from: 2, through: 2)
    static let two = range(from: 1, through: 2)
    static let all = range(from: 1, through: -1)
    static let allButLast = range(from: 1, through: -2)

    /// The first key, the last and the step, as far as they do not depend on the arguments.
    package var fixed: [Int] {
        switch self {
        case .range(let first, let last, let step): [first, last, step]
        case .firstAndCounted, .firstAndStored: Self.first.fixed
        case .keyless, .counted, .streams: [0, 0, 0]
        }
    }

    package var areMovable: Bool {
        switch self {
        case .keyless, .range: false
        case .counted, .firstAndCounted, .firstAndStored, .streams: true
        }
    }

    /// Returns nil if the words do not tell. Their number must suit the command.
    package func places(among count: Int, word: (Int) -> String) -> [Int]? {
        switch self {
        case .keyless: return []
        case .range(let first, let last, let step):
            return Array(stride(from: first, through: last < 0 ? count + last : min(last, count - 1), by: step))
        case .counted(let place):
            guard let keys = Int(word(place)), (0..<count - place).contains(keys) else { return nil }
            return Array(place + 1..<place + 1 + keys)
        case .firstAndCounted: return Self.counted(at: 2).places(among: count, word: word).map { [1] + $0 }
        case .firstAndStored:
            return [1]
                + (1..<count).dropFirst(5).filter { ["STORE", "STOREDIST"].contains(word($0 - 1).uppercased()) }.suffix(
                    1
                )
        case .streams:
            // A group or a consumer may have that name too.
            guard
                let first = (2..<count).dropFirst(word(1).uppercased() == "GROUP" ? 3 : 0).first(where: {
                    word($0 - 1).uppercased() == "STREAMS"
                }),
                (count - first).isMultiple(of: 2)
            else { return nil }
            return Array(first..<(first + count) / 2)
        }
    }
}

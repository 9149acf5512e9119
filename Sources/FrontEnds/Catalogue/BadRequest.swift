// SPDX-License-Identifier: Apache-2.0
import SynclinePorts
package import SynclineServices

/// A request that is refused before it reaches the cluster, so that nothing is done.
package indirect enum BadRequest: Error, Sendable {
    case unknownOption(String, suggestion: String?)
    case missingValue(FieldInfo)
    case repeated(FieldInfo)
    case missing(FieldInfo)
    case empty(FieldInfo)
    case notUTF8(FieldInfo)
    case tooLong(FieldInfo, limit: Int)
    case tooMany(FieldInfo, limit: Int)
    case notANumber(FieldInfo)
    case outOfRange(FieldInfo, ClosedRange<Int64>)
    case unknownValue(FieldInfo, got: String, allowed: [String])
    case notAllowed(FieldInfo, reason: String)
    /// A JSON member or query parameter that the operation does not have.
    case unknownField(String, suggestion: String?)
    case wrongType(String, expected: String)
    case malformedJSON(String)

    /// Returns one sentence that says what is wrong and what would be right.
    func message(_ frontEnd: FrontEnd) -> String {
        func name(_ field: FieldInfo) -> String { field.name(in: frontEnd) }
        func hint(_ suggestion: String?) -> String { suggestion.map { "; did you mean '\($0)'?" } ?? "" }
        switch self {
        case .unknownOption(let option, let near):
            return "syntax error: unknown option '\(option.unlessToken)'" + hint(near)
        case .missingValue(let field): return "syntax error: \(name(field)) needs a value"
        case .repeated(let field): return "syntax error: \(name(field)) is given twice"
        case .missing(let field): return "\(name(field)) is required"
        case .empty(let field): return "\(name(field)) must not be empty"
        case .notUTF8(let field): return "\(name(field)) is not valid UTF-8"
        case .tooLong(let field, let limit): return "\(name(field)) is too long (limit \(limit) bytes)"
        case .tooMany(let field, let limit): return "\(name(field)) has too many values (limit \(limit))"
        case .notANumber(let field): return "value of \(name(field)) is not an integer or out of range"
        case .outOfRange(let field, let range):
            return "value of \(name(field)) is out of range; "
                + "it must be between \(range.lowerBound) and \(range.upperBound)"
        case .unknownValue(let field, let got, let allowed):
            let words = frontEnd == .resp ? allowed.map(\.respWord) : allowed
            return "'\(got)' is not a valid \(name(field)); "
                + "it must be \(words.dropLast().joined(separator: ", ")) or \(words.last ?? "")"
        case .notAllowed(let field, let reason): return "\(name(field)) is not acceptable: \(reason)"
        case .unknownField(let name, let near): return "unknown field '\(name.unlessToken)'" + hint(near)
        case .wrongType(let name, let expected): return "field '\(name)' must be \(expected)"
        case .malformedJSON(let reason): return "the body is not valid JSON: \(reason)"
        }
    }
}

// The closures of the catalogue throw a `BadRequest` or a `Problem`, and each front end shows both in its own way.
extension Error {
    package var problem: Problem { (self as? BadRequest).map(Problem.init) ?? self as? Problem ?? .unanswered }

    package var respLine: String { (self as? BadRequest).map { "ERR " + $0.message(.resp) } ?? problem.line }
}

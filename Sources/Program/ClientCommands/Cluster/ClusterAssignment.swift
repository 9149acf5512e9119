// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclinePlacementCore
import SynclineServices

/// `syncline cluster set` reads settings as `name=value`, and `status` shows them in the same form.
enum ClusterAssignment {
    private typealias Units = [(name: String, size: UInt64)]

    private static let sizes: Units = [("TiB", 1 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10), ("", 1)]
    private static let times: Units = [
        ("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1), ("", 1_000),
    ]

    /// Returns the body of `PATCH /v1/cluster`.
    static func body(_ assignments: [String]) throws -> String {
        var (members, seen) = ([String](), Set<ClusterOption>())
        for assignment in assignments {
            let parts = assignment.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2, let option = ClusterOption.allCases.first(where: { name($0) == parts[0] }) else {
                let names = ClusterOption.allCases.map(name).listed
                throw ValidationError("'\(assignment)' is not name=value; the names are \(names)")
            }
            guard seen.insert(option).inserted else { throw ValidationError("\(parts[0]) is given twice") }
            guard let value = value(parts[1], of: option), option.range.contains(value) else {
                throw ValidationError("\(parts[0]) must be \(allowed(option))")
            }
            members.append("\"\(option.word)\":\(option == .moves ? "\(value == 1)" : "\(value)")")
        }
        return "{\(members.joined(separator: ","))}"
    }

    static func text(_ settings: ClusterView.Settings) -> String {
        let values: [(ClusterOption, UInt64)] = [
            (.replicas, settings.replicas), (.moves, settings.moves ? 1 : 0), (.movesIn, settings.movesIn),
            (.movesOut, settings.movesOut), (.moveBytes, settings.moveBytes), (.replaceAfter, settings.replaceAfter),
            (.keyShards, settings.keyShards),
        ]
        return values.map { "\(name($0))=\(text($1, $0))" }.joined(separator: " ")
    }

    private static func name(_ option: ClusterOption) -> String {
        option.word.replacing("_ms", with: "").replacing("_", with: "-")
    }

    private static func allowed(_ option: ClusterOption) -> String {
        switch option {
        case .moves: "on or off"
        case .keyShards: "auto or a number of shards, at least 1"
        default: "between \(text(option.range.lowerBound, option)) and \(text(option.range.upperBound, option))"
        }
    }

    private static func units(of option: ClusterOption) -> Units {
        option == .moveBytes ? sizes : option == .replaceAfter ? times : [("", 1)]
    }

    private static func value(_ text: String, of option: ClusterOption) -> UInt64? {
        if option == .moves { return ["on": 1, "off": 0][text] }
        // The cluster keeps `auto` as 0, which nobody who types 0 can be expected to know.
        if option == .keyShards { return text == "auto" ? 0 : UInt64(text).flatMap { $0 > 0 ? $0 : nil } }
        let digits = text.prefix { $0.isASCII && $0.isNumber }
        let word = text.dropFirst(digits.count).lowercased()
        guard let number = UInt64(digits), let unit = units(of: option).first(where: { $0.name.lowercased() == word })
        else { return nil }
        let (value, overflow) = number.multipliedReportingOverflow(by: unit.size)
        return overflow ? nil : value
    }

    private static func text(_ value: UInt64, _ option: ClusterOption) -> String {
        if option == .moves { return value == 0 ? "off" : "on" }
        if option == .keyShards, value == 0 { return "auto" }
        let unit = units(of: option).first { value > 0 && value.isMultiple(of: $0.size) }
        return unit.map { "\(value / $0.size)\($0.name)" } ?? "0"
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePlacementCore
import SynclineSecrets
import SynclineTransport
import SynclineWire

/// A setting's text, read as its kind says.
enum SettingValue: Sendable, Equatable {
    case integer(Int)
    case boolean(Bool)
    case text(String)
    case secret(Secret)
    case hexadecimal([UInt8])
    case peers([PeerAddress])
    case addresses([HostPort])

    init(_ written: String, as kind: SettingKind) throws(SettingValueError) {
        // Secrets of Kubernetes and files of variables often bring a line end along. In a text it may be meant.
        var text = if case .text = kind { written } else { written.trimmingSpaces }
        if kind.isList { text = SettingList.withCommas(text) }
        switch kind {
        case .integer(let range): self = .integer(try Self.integer(text, in: range))
        case .integerOrAuto(let range):
            self = .integer(text.lowercased() == "auto" ? 0 : try Self.integer(text, in: range))
        case .bytes(let range): self = .integer(try Self.bytes(text, in: range))
        case .boolean: self = .boolean(try Self.boolean(text))
        case .choice(let names): self = .text(try Self.word(text, among: names))
        case .choices(let names):
            var words: [String] = []
            for part in text.split(separator: ",") { words.append(try Self.word(part.trimmingSpaces, among: names)) }
            guard !words.isEmpty else { throw SettingValueError("it is empty", "name \(kind.summary)") }
            self = .text(words.joined(separator: ","))
        case .text(let maximum):
            guard !text.isEmpty else { throw SettingValueError("it is empty", "give it a value or leave it out") }
            guard text.utf8.count <= maximum, !text.utf8.contains(0) else {
                throw SettingValueError("it is longer than \(maximum) bytes or holds a NUL", "shorten it")
            }
            // Paths are shown in listings and errors, so a private key must not be taken for one.
            guard !text.contains("-----BEGIN ") else {
                throw SettingValueError("it holds the content of a PEM file", "give the path of the file instead")
            }
            self = .text(text)
        case .nodeName:
            guard NodeName.isValid(text) else {
                throw SettingValueError("'\(text)' is not a node name", "use a \(kind.summary), for example node-0")
            }
            self = .text(text)
        case .zone:
            guard text.isEmpty || Zone(text) != nil else {
                throw SettingValueError("'\(text)' is not a zone", "use a \(kind.summary), for example eu-west-1a")
            }
            self = .text(text)
        case .hexadecimal(let count):
            let digits = text.utf8.compactMap { Character(Unicode.Scalar($0)).hexDigitValue.map(UInt8.init) }
            guard digits.count == text.utf8.count, digits.count == count * 2, digits.contains(where: { $0 != 0 }) else {
                throw SettingValueError("'\(text)' is not a valid id", "use \(kind.summary), not all zero")
            }
            self = .hexadecimal(stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] })
        case .peers: self = .peers(try PeerAddress.parse(text))
        case .address: self = .addresses(text.isEmpty ? [] : [try HostPort(setting: text)])
        case .addresses: self = .addresses(try HostPort.list(text))
        case .networks:
            do { _ = try NetworkList(text) } catch {
                throw SettingValueError(error.reason, "list addresses and networks, as in 10.0.0.5,10.1.0.0/16,::1")
            }
            self = .text(text)
        case .prefixes: self = .text(try SettingList.prefixes(text))
        case .prefixRules: self = .text(try SettingList.rules(text))
        case .thousandths(let range):
            guard let count = Double(text).flatMap({ Int(exactly: ($0 * 1_000).rounded()) }), range.contains(count)
            else { throw SettingValueError("'\(text)' is not a \(kind.summary)", "use a number such as 2 or 0.5") }
            self = .integer(count)
        }
    }

    private static func word(_ text: String, among names: [String]) throws(SettingValueError) -> String {
        if names.contains(text.lowercased()) { return text.lowercased() }
        let suggestion = Suggestion.nearest(to: text, in: names).map { "did you mean '\($0)'? " } ?? ""
        throw SettingValueError("'\(text)' is not known", "\(suggestion)choose one of \(names.joined(separator: ", "))")
    }

    private static func integer(_ text: String, in range: ClosedRange<Int>) throws(SettingValueError) -> Int {
        let bounds = "\(range.lowerBound)–\(range.upperBound)"
        guard let number = Int(text) else {
            if text.hasPrefix("tcp://") || text.hasPrefix("udp://") {
                throw SettingValueError(
                    "'\(text)' is an address that Kubernetes sets for a service of this name",
                    "set enableServiceLinks: false in the pod, or give the service another name"
                )
            }
            throw SettingValueError("'\(text)' is not a whole number", "use a number in the range \(bounds)")
        }
        guard range.contains(number) else {
            throw SettingValueError("\(number) is outside \(bounds)", "use a number in that range")
        }
        return number
    }

    private static func bytes(_ text: String, in range: ClosedRange<Int>) throws(SettingValueError) -> Int {
        let kind = SettingKind.bytes(range)
        for (unit, size) in SettingKind.units where text.lowercased().hasSuffix(unit.lowercased()) {
            guard let number = Int(text.dropLast(unit.count).trimmingSpaces) else { break }
            let (count, overflow) = number.multipliedReportingOverflow(by: size)
            guard !overflow, range.contains(count) else {
                throw SettingValueError("\(text) is outside its range", "use \(kind.summary)")
            }
            return count
        }
        guard let count = Int(text) else {
            throw SettingValueError("'\(text)' is not a number of bytes", "use \(kind.summary), for example 64MiB")
        }
        guard range.contains(count) else {
            throw SettingValueError("\(text) bytes is outside its range", "use \(kind.summary)")
        }
        return count
    }

    private static func boolean(_ text: String) throws(SettingValueError) -> Bool {
        switch text.lowercased() {
        case "true", "yes", "on", "1": true
        case "false", "no", "off", "0": false
        default: throw SettingValueError("'\(text)' is neither true nor false", "use true or false")
        }
    }
}

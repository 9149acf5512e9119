// SPDX-License-Identifier: Apache-2.0

/// The values that a setting takes, and the way in which its text is read.
package enum SettingKind: Sendable, Equatable {
    /// A decimal number in this range.
    case integer(ClosedRange<Int>)
    /// The same, or `auto`, which is kept as zero.
    case integerOrAuto(ClosedRange<Int>)
    /// A number of bytes in this range; `KiB`, `MiB` and `GiB` may follow it.
    case bytes(ClosedRange<Int>)
    /// `true` or `false` (also `yes`, `no`, `on`, `off`, `1`, `0`); as a flag alone it means true.
    case boolean
    case choice([String])
    /// One or more of these words, separated by commas.
    case choices([String])
    /// Any text of at most this many bytes.
    case text(maximumBytes: Int)
    /// A node's name: 1–63 letters, digits, `.`, `_` or `-`, beginning with a letter or digit.
    case nodeName
    /// A zone's name, or nothing for no zone.
    case zone
    /// A fixed number of bytes, two hexadecimal digits each, not all zero.
    case hexadecimal(bytes: Int)
    /// `name=host:port,…`
    case peers
    /// `host` or `host:port`
    case address
    /// Addresses, separated by commas.
    case addresses
    /// IP addresses and networks, separated by commas.
    case networks
    /// Key prefixes, separated by commas.
    case prefixes
    /// `prefix=word,…`, where a word may also stand alone.
    case prefixRules
    /// A decimal number, kept in thousandths within this range.
    case thousandths(ClosedRange<Int>)

    /// The description that the documentation and messages show.
    var summary: String {
        switch self {
        case .integer(let range): "integer \(range.lowerBound)–\(range.upperBound)"
        case .integerOrAuto(let range): "auto, or \(Self.integer(range).summary)"
        case .bytes(let range): "bytes \(Self.bytesText(range.lowerBound))–\(Self.bytesText(range.upperBound))"
        case .boolean: "true, false"
        case .choice(let names): names.joined(separator: ", ")
        case .choices(let names): "one or more of \(names.joined(separator: ","))"
        case .text(let maximum): "text, at most \(maximum) bytes"
        case .nodeName: "name of 1–63 letters, digits, `.`, `_`, `-`"
        case .zone: "name of up to 63 letters and digits, with `.`, `_`, `-` between them"
        case .hexadecimal(let bytes): "\(bytes * 2) hexadecimal digits"
        case .peers: "name=host:port,…"
        case .address: "host[:port]"
        case .addresses: "host[:port],…"
        case .networks: "address[/bits],…"
        case .prefixes: "prefix,…"
        case .prefixRules: "prefix=word,…"
        case .thousandths(let range): "number \(Double(range.lowerBound) / 1_000)–\(range.upperBound / 1_000)"
        }
    }

    var isList: Bool {
        switch self {
        case .choices, .peers, .addresses, .networks, .prefixes, .prefixRules: true
        default: false
        }
    }

    static let units = [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)]

    /// Writes 67108864 as `64MiB`, and leaves a number that is not a multiple of any unit as it is.
    package static func bytesText(_ count: Int) -> String {
        for (unit, size) in units where count >= size && count % size == 0 {
            return "\(count / size)\(unit)"
        }
        return "\(count)"
    }
}

/// One row of the settings table. Its flag, variable and file key are all derived from `key`.
package struct SettingDefinition: Sendable, Equatable {
    /// Words joined by dashes, `client-port`.
    package let key: String
    package let kind: SettingKind
    /// The default as an operator would write it, or nil if the setting has none.
    package let defaultText: String?
    /// Whether the value is a secret, which is never printed and may come from the file that `SYNCLINE_X_Y_FILE` names.
    package let isSecret: Bool
    package private(set) var summary = ""
    /// Whether the documentation lists the setting in its second table.
    package private(set) var isAdvanced = false
    /// Whether the secret is refused as a flag, as a plain variable and as a value in the settings file.
    package private(set) var isFileOnly = false

    package init(_ key: String, _ kind: SettingKind, default defaultText: String? = nil, secret: Bool = false) {
        self.key = key
        self.kind = kind
        self.defaultText = defaultText
        self.isSecret = secret
    }

    package var flag: String { "--" + key }

    package var environmentName: String {
        "SYNCLINE_" + key.uppercased().replacing("-", with: "_")
    }

    package var fileKey: String { key.replacing("-", with: ".") }

    /// The key under which a settings file names the file that holds a secret.
    var pathKey: String? { isSecret ? key + "-file" : nil }

    /// Describes a setting that most operators should know.
    func common(_ summary: String) -> Self {
        var row = self
        row.summary = summary
        return row
    }

    /// Describes a setting that few operators need.
    func advanced(_ summary: String) -> Self {
        var row = common(summary)
        row.isAdvanced = true
        return row
    }

    var onlyFromFile: Self {
        var row = self
        row.isFileOnly = true
        return row
    }

    /// The same setting, marked as bound to the cluster's data.
    var fixedAtFirstStart: Self { common(summary + " It is fixed at the cluster's first start.") }
}

/// The source of a value. Earlier cases take precedence.
package enum SettingOrigin: Sendable, Equatable, CustomStringConvertible {
    case flag(String)
    case environment(String)
    case file(path: String)
    /// A value worked out from another setting.
    case derived(from: String)
    case `default`

    package var description: String {
        switch self {
        case .flag(let name): "flag \(name)"
        case .environment(let name): "environment \(name)"
        case .file(let path): "file \(path)"
        case .derived(let key): "from \(key)"
        case .default: "default"
        }
    }
}

/// A setting's value as text, with its origin.
package struct ResolvedSetting: Sendable, Equatable {
    package let definition: SettingDefinition
    /// The value, or nil if the setting is not set and has no default. A secret stands here as `(hidden)`.
    package var text: String?
    package var origin: SettingOrigin

    /// The text that may be shown to anyone.
    package var shownText: String { text ?? "" }
}

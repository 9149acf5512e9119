// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePrimitives
import SynclineSecrets
import SynclineTransport
import SynclineWire

/// Every setting's value by key, with where it came from.
struct SettingsResolution {
    private(set) var resolved: [ResolvedSetting] = []
    private var values: [String: SettingValue] = [:]
    private var files: [String: SecretFile] = [:]

    init(_ sources: SettingsSources, table: [SettingDefinition]) throws(SettingsError) {
        var problems: [SettingProblem] = []
        for definition in table {
            let (text, origin): (String?, SettingOrigin)
            do throws(SettingValueError) {
                (text, origin) = try Self.text(of: definition, in: sources)
            } catch {
                let subject = sources.secretPath(definition)?.subject ?? definition.key
                problems.append(SettingProblem(subject, error.cause, error.remedy))
                continue
            }
            do throws(SettingValueError) {
                let value = try text.map { text throws(SettingValueError) in
                    try SettingValue(text, as: definition.kind)
                }
                values[definition.key] = value
                files[definition.key] = sources.secretPath(definition).map { SecretFile(path: $0.path) }
                // A word is shown as it was understood.
                let shown = if case .text(let word) = value { word } else { text }
                resolved.append(ResolvedSetting(definition: definition, text: shown, origin: origin))
                if definition.isSecret, let shown { hide(shown) }
            } catch {
                let subject = definition.isSecret ? "\(definition.key)" : sources.subject(definition, origin)
                let isHidden = definition.isSecret && text?.isEmpty == false
                let cause = isHidden ? "its value is not \(definition.kind.summary)" : error.cause
                problems.append(SettingProblem(subject, cause, error.remedy))
            }
        }
        guard problems.isEmpty else { throw SettingsError(problems) }
    }

    /// - Throws: when the file of a secret cannot be used.
    private static func text(
        of definition: SettingDefinition,
        in sources: SettingsSources
    ) throws(SettingValueError) -> (String?, SettingOrigin) {
        if let (path, subject, origin) = sources.secretPath(definition) {
            return (try secret(at: path, subject), origin)
        }
        if let found = sources.lookup(definition) { return (found.text, found.origin) }
        return (definition.defaultText, .default)
    }

    private static func secret(at path: String, _ subject: String) throws(SettingValueError) -> String {
        do {
            return try SecretFile(path: path).read().revealed
        } catch .unreadable {
            // The path is not repeated, because the secret itself may stand in its place.
            throw SettingValueError(
                "the file that it names is missing or cannot be read",
                "make \(subject) name a readable file"
            )
        } catch {
            throw SettingValueError("the file \(path) is not UTF-8", "save the file \(path) again as UTF-8")
        }
    }

    /// Keeps the setting that was resolved last out of every listing and dump.
    private mutating func hide(_ text: String) {
        let (last, secret) = (resolved.count - 1, Secret(text))
        resolved[last].text = secret.description
        if case .text = resolved[last].definition.kind { values[resolved[last].definition.key] = .secret(secret) }
    }

    /// Fills in what other settings imply and the operator did not write.
    mutating func derive() {
        let peers = peers("peers")
        if let own = peers.first(where: { $0.name == text("node-id") }) {
            replaceDefault("peer-port", with: .integer(own.port), text: "\(own.port)", from: "peers")
        }
        let implied = [("tls", "tls-cert"), ("tls", "tls-server-cert"), ("auth", "admin-token")]
        for (key, source) in implied where text(source) != nil {
            replaceDefault(key, with: .text("required"), text: "required", from: source)
        }
        let nodes = max(peers.count, 1)
        if integer("replicas") > nodes, !startsBySeeds {
            replaceDefault("replicas", with: .integer(nodes), text: "\(nodes)", from: "peers")
        }
        if let pool = text("data-pool"), !isWritten("node-id") {
            // This stands for the directory that the node will claim when it starts.
            take("node-1", fromPool: pool)
            replaceDefault("rejoin", with: .boolean(true), text: "true", from: "data-pool")
        }
        if boolean("leave-on-stop") {
            replaceDefault("rejoin", with: .boolean(true), text: "true", from: "leave-on-stop")
        }
        if !addresses("seeds").isEmpty, peers.isEmpty, text("data-pool") == nil, let name = NodeName.ofHost {
            replaceDefault("node-id", with: .text(name), text: name, from: "the host's name")
        }
    }

    mutating func take(_ name: String, fromPool pool: String) {
        for (key, text) in [("node-id", name), ("data-dir", "\(pool)/\(name)")] {
            replace(key, with: .text(text), text: text, from: "data-pool")
        }
    }

    /// Whether the first start goes by `seeds`. A node that `peers` names starts by that list, even if it has seeds
    /// too.
    var startsBySeeds: Bool {
        !addresses("seeds").isEmpty && !peers("peers").contains { $0.name == text("node-id") }
    }

    /// Lowers defaults, so that all that they bound fits with what has no setting of its own.
    mutating func fit(into memory: Int) {
        lower("cache-bytes", to: memory / 8)
        lower("cache-dirty-bytes", to: memory / 8)
        // Never below what the operator lets wait for Redis.
        lower("cache-store-bytes", to: max(memory / 8 * 3, integer("cache-dirty-bytes")))
        // A shard's log is in memory until its next snapshot; a start reads a segment at a time.
        lower("snapshot-log-bytes", to: memory / 8 / integer("shards"))
        lower("wal-segment-bytes", to: memory / 16)
    }

    private mutating func lower(_ key: String, to most: Int) {
        guard integer(key) > most else { return }
        let bytes = max(1 << 20, (most >> 20) << 20)
        replaceDefault(key, with: .integer(bytes), text: SettingKind.bytesText(bytes), from: "the memory limit")
    }

    private mutating func replaceDefault(_ key: String, with value: SettingValue, text: String, from source: String) {
        if !isWritten(key) { replace(key, with: value, text: text, from: source) }
    }

    mutating func replace(_ key: String, with value: SettingValue, text: String, from source: String) {
        guard let index = resolved.firstIndex(where: { $0.definition.key == key }) else { return }
        values[key] = value
        resolved[index].text = text
        resolved[index].origin = .derived(from: source)
    }

    /// Whether the operator chose the value.
    func isWritten(_ key: String) -> Bool {
        switch resolved.first(where: { $0.definition.key == key })?.origin {
        case .flag, .environment, .file: true
        case .derived, .default, nil: false
        }
    }

    func integer(_ key: String) -> Int {
        guard case .integer(let value) = values[key] else { invariantFailure("\(key) is a number with a default") }
        return value
    }

    func interval(_ key: String) -> Interval { .milliseconds(UInt64(integer(key))) }

    func boolean(_ key: String) -> Bool { values[key] == .boolean(true) }

    func text(_ key: String) -> String? {
        if case .secret(let value) = values[key] { return value.revealed }
        guard case .text(let value) = values[key] else { return nil }
        return value
    }

    func secret(_ key: String) -> SecretSetting? {
        text(key).map { SecretSetting(key: key, value: Secret($0), file: files[key]) }
    }

    func hexadecimal(_ key: String) -> [UInt8]? {
        guard case .hexadecimal(let value) = values[key] else { return nil }
        return value
    }

    func peers(_ key: String) -> [PeerAddress] {
        guard case .peers(let value) = values[key] else { return [] }
        return value
    }

    func addresses(_ key: String) -> [HostPort] {
        guard case .addresses(let value) = values[key] else { return [] }
        return value
    }
}

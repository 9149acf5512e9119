// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclineCatalogue
import SynclineFormats
import SynclinePorts
import SynclinePrimitives
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// Shows a connection's commands to those who look at them: all to `MONITOR`, and samples to the search for hot keys.
///
/// No token and no value of an encrypted key is ever shown.
struct CommandTap {
    /// The connection from which a command has come.
    struct Sender {
        let entry: ClientEntry
        let principal: String
        let database: CacheDatabase
        let now: NIODeadline
    }

    /// The most words of a command that are shown, and the most bytes of each.
    private static let words = 32
    fileprivate static let wordBytes = 128
    /// The most bytes of a word that are compared with the tokens.
    private static let tokenBytes = 4_096

    /// Whether all go to `MONITOR`. They then take no direct path.
    private(set) var isMonitored = false
    /// The stride of the sampling of keys.
    private var stride = 0
    private var state: UInt64 = 0

    private let services: RESPServices
    private let cache: CacheCaller?
    private let hotKeys: HotKeySampler
    private let feed: CommandFeed

    init(_ services: RESPServices, _ cache: CacheCaller?) {
        (self.services, self.cache) = (services, cache)
        (hotKeys, feed) = (services.activity.hotKeys, services.activity.commands)
    }

    /// Finds out who looks at present.
    @inline(__always) mutating func refresh() {
        isMonitored = feed.isWanted
        stride = hotKeys.stride
    }

    /// Returns whether the next command is a sample. A count instead of chance could keep step with a client's pattern.
    @inline(__always) mutating func draws() -> Bool { stride != 0 && draw() }

    private mutating func draw() -> Bool {
        if state == 0 { state = .random(in: 1 ... .max) }
        state &+= 1
        return StableHash.mix(state) & UInt64(stride - 1) == 0
    }

    func sample(_ keys: [CacheKey], from sender: Sender) {
        guard !keys.isEmpty else { return }
        let (entry, name) = (sender.entry, sender.entry.description.withLock(\.name))
        let user = KeyUser(id: entry.id, address: entry.address, name: name, principal: sender.principal)
        hotKeys.note(keys, by: user, stride: stride, at: sender.now)
    }

    func show(_ id: CommandID, _ command: RESPCommand, _ arguments: RESPArguments, from sender: Sender, isSample: Bool)
    {
        let database = sender.database
        let places = services.table[id].keys.places(among: command.count, word: command.text) ?? []
        if isSample {
            let names = places.prefix(HotKeySampler.keysPerCommand).map { arguments[$0] }
            sample(names.filter { $0.count <= CacheLimits.keyBytes }.map { CacheKey($0, in: database) }, from: sender)
        }
        guard isMonitored, id != .monitor else { return }
        let isHidden = hasSecrets(id, arguments)
        var words = (0..<min(command.count, Self.words)).map { place in
            let isShown = !isHidden || place == 0 || places.prefix(Self.words).contains(place)
            return isShown && !isToken(arguments[place]) ? arguments[place].quoted : "\"(redacted)\""
        }
        if command.count > words.count { words.append("\"... (\(command.count - words.count) more arguments)\"") }
        feed.append(Self.line(words, in: database, from: sender.entry.address), at: sender.now)
    }

    /// Any word may be a key, as in `CACHE.COMMIT`. A script may store its arguments under keys that it does not name.
    private func hasSecrets(_ id: CommandID, _ arguments: RESPArguments) -> Bool {
        if id == .auth || id == .hello || id == .sentinel || id.has(.admin) { return true }
        guard let cache, id.has(.cache) || id == .script else { return false }
        if services.configuration.lacksEncryptedPrefix() { return true }
        guard cache.hasEncryptedPrefixes else { return false }
        return id.has(.runsScript) || id == .script
            || (1..<arguments.count).contains {
                cache.isEncrypted(CacheKey(Array(arguments[$0].prefix(CacheLimits.keyBytes)), in: .zero))
            }
    }

    /// A token in the wrong place is a secret too. An admin token can have any form.
    private func isToken(_ word: UnsafeRawBufferPointer) -> Bool {
        if word.prefix(Self.wordBytes).firstRange(of: "syn_".utf8) != nil { return true }
        return (try? services.authenticator.login(Array(word.prefix(Self.tokenBytes)), as: nil)) != nil
    }

    static func line(_ words: [String], in database: CacheDatabase, from sender: String) -> String {
        let now = WallClock.now()
        let fraction = String(1_000_000 + now.microseconds).dropFirst()
        return "\(now.seconds).\(fraction) [\(database.number) \(sender)] " + words.joined(separator: " ")
    }
}

extension UnsafeRawBufferPointer {
    /// The word as Redis' `MONITOR` shows it.
    fileprivate var quoted: String {
        let head = prefix(CommandTap.wordBytes)
        var text = "\""
        for byte in head {
            switch Unicode.Scalar(byte) {
            case "\\", "\"": text += "\\\(Unicode.Scalar(byte))"
            case "\n": text += "\\n"
            case "\r": text += "\\r"
            case "\t": text += "\\t"
            case " "..."~": text.unicodeScalars.append(Unicode.Scalar(byte))
            default: text += "\\x" + String(0x100 + Int(byte), radix: 16).dropFirst()
            }
        }
        return text + (count > head.count ? "... (\(count - head.count) more bytes)\"" : "\"")
    }
}

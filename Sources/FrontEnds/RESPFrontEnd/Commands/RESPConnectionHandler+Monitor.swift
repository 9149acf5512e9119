// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclineCatalogue
import SynclineFormats
import SynclinePrimitives
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// Which of a connection's commands somebody looks at.
struct CommandTap {
    /// Whether all go to `MONITOR`. They then take no direct path.
    var isMonitored = false
    /// The stride of the sampling of keys.
    var stride = 0
    private var state: UInt64 = 0

    /// Returns whether the next command is a sample. A count instead of chance could keep step with a client's pattern.
    @inline(__always) mutating func draws() -> Bool { stride != 0 && draw() }

    private mutating func draw() -> Bool {
        if state == 0 { state = .random(in: 1 ... .max) }
        state &+= 1
        return StableHash.mix(state) & UInt64(stride - 1) == 0
    }
}

/// How far a connection that has sent `MONITOR` has been told of each node's commands.
final class CommandMonitor {
    static let interval = TimeAmount.milliseconds(100)
    /// The most words of a command that are shown, and the most bytes of each.
    static let words = 32
    static let wordBytes = 128
    /// The most bytes of a word that are compared with the tokens.
    static let tokenBytes = 4_096

    var positions: [String: UInt64] = [:]
    /// The nodes of whose silence it has been told.
    var silentNodes: [String] = []
}

extension RESPConnectionHandler {
    // MARK: Being looked at

    @inline(never) func sample(_ key: UnsafeRawBufferPointer) { sample([CacheKey(key, in: database)]) }

    private func sample(_ keys: [CacheKey]) {
        guard let entry, let now = eventLoop?.now, !keys.isEmpty else { return }
        let name = entry.description.withLock(\.name)
        let user = KeyUser(id: entry.id, address: entry.address, name: name, principal: caller.login.name)
        hotKeys.note(keys, by: user, stride: tap.stride, at: now)
    }

    @inline(never) func show(_ id: CommandID, _ command: RESPCommand, _ arguments: RESPArguments, isSample: Bool) {
        let database = transaction?.selected ?? database
        let places = table[id].keys.places(among: command.count, word: command.text) ?? []
        if isSample {
            let names = places.prefix(HotKeySampler.keysPerCommand).map { arguments[$0] }
            sample(names.filter { $0.count <= CacheLimits.keyBytes }.map { CacheKey($0, in: database) })
        }
        guard tap.isMonitored, id != .monitor, let entry, let now = eventLoop?.now else { return }
        let isHidden = hasSecrets(id, arguments)
        var words = (0..<min(command.count, CommandMonitor.words)).map { place in
            let isShown = !isHidden || place == 0 || places.prefix(CommandMonitor.words).contains(place)
            return isShown && !isToken(arguments[place]) ? arguments[place].quoted : "\"(redacted)\""
        }
        if command.count > words.count { words.append("\"... (\(command.count - words.count) more arguments)\"") }
        commandFeed.append(Self.line(words, in: database, from: entry.address), at: now)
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
        if word.prefix(CommandMonitor.wordBytes).firstRange(of: "syn_".utf8) != nil { return true }
        return (try? services.authenticator.login(Array(word.prefix(CommandMonitor.tokenBytes)), as: nil)) != nil
    }

    private static func line(_ words: [String], in database: CacheDatabase, from sender: String) -> String {
        let now = WallClock.now()
        let fraction = String(1_000_000 + now.microseconds).dropFirst()
        return "\(now.seconds).\(fraction) [\(database.number) \(sender)] " + words.joined(separator: " ")
    }

    /// redis-py fails on a sender without a port.
    private static func note(_ text: String, from node: String) -> String {
        line(["\"(\(text))\""], in: .zero, from: "\(node):0")
    }

    // MARK: Looking

    /// Answers once all nodes keep their commands.
    func beginMonitor() -> EventLoopFuture<LateReply>? {
        guard isAllowed("MONITOR", ActivityCaller.monitorPermissions), let eventLoop else { return nil }
        guard monitor == nil else { return eventLoop.makeSucceededFuture(.status("OK")) }
        caller.accessContext.record("MONITOR", ActivityCaller.monitorPermissions, nil)
        let begun = CommandMonitor()
        monitor = begun
        return poll(for: begun, on: eventLoop).map { .status("OK") }
    }

    @discardableResult
    private func poll(for asking: CommandMonitor, on loop: any EventLoop) -> EventLoopFuture<Void> {
        activity.commands(from: asking.positions, on: loop).assumeIsolated().map { [self] pages in
            guard monitor === asking, takesPushes else { return }
            // The answer to MONITOR comes first.
            if !asking.positions.isEmpty {
                let known = exchange(&asking.silentNodes, with: pages.silentNodes)
                for node in pages.silentNodes where !known.contains(node) {
                    push(Self.note("this node does not answer, so its commands are missing", from: node))
                }
            }
            var lines: [String] = []
            for page in pages.items {
                asking.positions[page.node] = page.item.next
                if page.item.missed > 0 {
                    push(Self.note("\(page.item.missed) commands were left out", from: page.node))
                }
                lines += page.item.lines
            }
            // Each begins with its time.
            for line in lines.sorted(by: { $0.utf8.prefix(17).lexicographicallyPrecedes($1.utf8.prefix(17)) }) {
                push(line)
            }
            loop.assumeIsolated().scheduleTask(in: CommandMonitor.interval) { [self] in
                if monitor === asking { poll(for: asking, on: loop) }
            }
        }.nonisolated()
    }

    private func push(_ line: String) { push("the lines of MONITOR") { $0.simple(line) } }
}

extension UnsafeRawBufferPointer {
    /// The word as Redis' `MONITOR` shows it.
    fileprivate var quoted: String {
        let head = prefix(CommandMonitor.wordBytes)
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

// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization
import SynclineCatalogue
import SynclineRedisCommands
package import SynclineServices

/// What other connections may see of a connection; safe from any thread.
final class ClientEntry: Sendable {
    let id: UInt64
    let address: String
    let channel: any Channel
    /// Its times and its last command are filled in only when somebody asks.
    let description: Mutex<ClientRecord>
    let connectedAt: NIODeadline
    private let lastActivity: Atomic<UInt64>
    /// The number of the last command, or -1 before the first.
    private let lastCommand = Atomic(-1)

    init(id: UInt64, channel: any Channel, now: NIODeadline) {
        self.id = id
        self.channel = channel
        address = ClientAddress(channel.remoteAddress).text
        connectedAt = now
        lastActivity = Atomic(now.uptimeNanoseconds)
        var record = ClientRecord.vacant
        record.id = id
        record.address = address
        record.localAddress = ClientAddress(channel.localAddress).text
        description = Mutex(record)
    }

    func note(_ command: CommandID?, at now: NIODeadline) {
        lastActivity.store(now.uptimeNanoseconds, ordering: .relaxed)
        if let command { lastCommand.store(Int(command.number), ordering: .relaxed) }
    }

    func record(at now: NIODeadline) -> ClientRecord {
        func seconds(since moment: NIODeadline) -> Int { max(0, Int((now - moment).nanoseconds / 1_000_000_000)) }
        var record = description.withLock { $0 }
        record.ageSeconds = seconds(since: connectedAt)
        record.idleSeconds = seconds(since: .uptimeNanoseconds(lastActivity.load(ordering: .relaxed)))
        let number = lastCommand.load(ordering: .relaxed)
        record.command = number < 0 ? nil : CommandTable.shared.commands[number].name.lowercased()
        return record
    }
}

extension ClientRecord {
    /// One line in the form of Redis' `CLIENT LIST`. Its fields are all there, since clients fail without them, and no
    /// others, for the same reason.
    var line: String {
        "id=\(id) addr=\(address) laddr=\(localAddress) fd=-1 name=\(name) age=\(ageSeconds) idle=\(idleSeconds) "
            + "flags=\(flags) db=\(database) sub=\(watches + channels) psub=\(patterns) ssub=\(shardChannels) "
            + "multi=\(queuedCommands ?? -1) watch=\(watchedKeys) qbuf=\(inputBytes) qbuf-free=0 "
            + "argv-mem=0 multi-mem=\(queuedBytes) rbs=0 rbp=0 obl=\(outputBytes) oll=0 omem=\(outputBytes) "
            + "tot-mem=\(bytes) events=r cmd=\(command ?? "NULL") user=\(user) "
            + "redir=\(redirect) resp=\(protocolVersion) lib-name=\(library) lib-ver=\(libraryVersion)"
    }
}

/// All RESP connections of this node; counts them against the cap. Safe from any thread.
package final class ClientRegistry: ClientList {
    private struct State: Sendable {
        var entries: [UInt64: ClientEntry] = [:]
        var accepted: UInt64 = 0
        var rejected: UInt64 = 0
    }

    private let state = Mutex(State())
    private let firstID: UInt64
    /// Answered on all connections, as each has counted its own.
    let commands = Atomic<UInt64>(0)
    package let maximumClients: Int

    package init(maximumClients: Int, firstID: UInt64) {
        self.maximumClients = maximumClients
        self.firstID = firstID
    }

    /// Nil when the cap is reached.
    func admit(_ channel: any Channel, now: NIODeadline) -> ClientEntry? {
        state.withLock { state in
            guard state.entries.count < maximumClients else {
                state.rejected += 1
                return nil
            }
            let entry = ClientEntry(id: firstID + state.accepted, channel: channel, now: now)
            state.accepted += 1
            state.entries[entry.id] = entry
            return entry
        }
    }

    func remove(_ entry: ClientEntry) {
        state.withLock { _ = $0.entries.removeValue(forKey: entry.id) }
    }

    func entry(_ id: UInt64) -> ClientEntry? { state.withLock { $0.entries[id] } }

    /// Oldest first.
    var entries: [ClientEntry] { state.withLock { Array($0.entries.values) }.sorted { $0.id < $1.id } }

    package var count: Int { state.withLock { $0.entries.count } }

    var totals: (accepted: UInt64, rejected: UInt64) { state.withLock { ($0.accepted, $0.rejected) } }

    package func records(of ids: [UInt64]?, at now: NIODeadline) -> [ClientRecord] {
        (ids?.compactMap(entry) ?? entries).map { $0.record(at: now) }
    }

    package func end(_ ids: [UInt64], by ending: ClientEnding) -> Int {
        let reached = ids.compactMap(entry).filter { ending == .kill || $0.description.withLock(\.isBlocked) }
        for channel in reached.map(\.channel) {
            if ending == .kill {
                channel.close(promise: nil)
            } else {
                channel.pipeline.fireUserInboundEventTriggered(ConnectionEvent.unblock(withError: ending == .failWait))
            }
        }
        return reached.count
    }
}

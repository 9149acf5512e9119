// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineAccessCore
import SynclineCatalogue
import SynclineLockCore
import SynclinePorts
import SynclinePrimitives
import SynclineRESP
import SynclineServices

/// The names whose lock events are pushed to a connection.
struct LockWatches {
    private var watches: [(namespace: Name, name: Name, handle: WatchHandle)] = []

    var count: Int { watches.count }

    /// Reads the arguments of `LOCK.WATCH` and `LOCK.UNWATCH`. `NAMESPACE ns` counts only in front of a name.
    private static func arguments(_ command: RESPCommand, needsName: Bool) throws -> (Name, [Name]) {
        let isNamed = command.count >= (needsName ? 4 : 3) && command.text(1).uppercased() == "NAMESPACE"
        let namespace = isNamed ? try CommonFields.namespace.read(.bytes(command.argument(2))) : .defaultNamespace
        return (namespace, try command[(isNamed ? 3 : 1)..<command.count].map(LockOperations.name.read))
    }

    mutating func watch(_ command: RESPCommand, as caller: Caller, push: @escaping (LockEvent) -> Void) throws {
        let (namespace, names) = try Self.arguments(command, needsName: true)
        try caller.accessContext.require(names.map { .lock(.read, namespace, $0) }, for: "LOCK.WATCH")
        let new = names.filter { !contains(namespace, $0) }
        guard watches.count + new.count <= RequestLimits.watches else {
            throw Problem(.limit, "a connection may watch \(RequestLimits.watches) names; unwatch some first")
        }
        for name in new where !contains(namespace, name) {
            watches.append((namespace, name, caller.watch(namespace: namespace, names: [name]) { push($0) }))
        }
    }

    private func contains(_ namespace: Name, _ name: Name) -> Bool {
        watches.contains { $0.namespace == namespace && $0.name == name }
    }

    mutating func unwatch(_ command: RESPCommand, as caller: Caller) throws {
        guard command.count > 1 else { return unwatchAll(as: caller) }
        let (namespace, names) = try Self.arguments(command, needsName: false)
        watches.removeAll { watch in
            guard watch.namespace == namespace, names.isEmpty || names.contains(watch.name) else { return false }
            caller.unwatch(watch.handle)
            return true
        }
    }

    mutating func unwatchAll(as caller: Caller) {
        for watch in exchange(&watches, with: []) { caller.unwatch(watch.handle) }
    }
}

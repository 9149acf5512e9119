// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

/// The commands that work through a node's ports, or on its logs.
package enum ClientCommand {
    package typealias Command = any ParsableCommand.Type

    package static let dev: Command = DevCommand.self
    package static let demo: Command = DemoCommand.self
    package static let lock: Command = LockCommand.self
    package static let locks: Command = LocksCommand.self
    package static let sessions: Command = SessionsCommand.self
    package static let backup: Command = BackupCommand.self
    package static let queue: Command = QueueTool.self
    package static let cache: Command = CacheTool.self
    package static let token: Command = TokenTool.self
    package static let health: Command = HealthCommand.self
    package static let doctor: Command = DoctorCommand.self
    package static let top: Command = TopCommand.self
    package static let audit: Command = AuditCommand.self
    package static let clusterViews: [Command] = [ClusterCommand.Status.self, ClusterCommand.Shards.self]
    package static let clusterChanges: [Command] = [
        ClusterCommand.Leave.self, ClusterCommand.Remove.self, ClusterCommand.Move.self, ClusterCommand.Configure.self,
        ClusterCommand.Upgrade.self, ClusterCommand.Transfer.self,
    ]
}

// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A row of a table by its number. It has the arity and flags too, so that a connection seldom needs the row.
@usableFromInline
package struct CommandID: Sendable, Equatable {
    @usableFromInline package let number: UInt16
    @usableFromInline let arity: Int16
    @usableFromInline let flags: CommandFlags

    @inlinable package func has(_ flag: CommandFlags) -> Bool { flags.rawValue & flag.rawValue != 0 }

    package func accepts(count: Int) -> Bool { arity >= 0 ? count == Int(arity) : count >= -Int(arity) }

    @inlinable package static func == (one: Self, other: Self) -> Bool { one.number == other.number }
}

/// The commands of a server.
package final class CommandTable: Sendable {
    /// The rows, by the numbers of their ids.
    package let commands: [Command]
    package let ids: [CommandID]
    private let index: CommandIndex

    /// Makes a table of Redis' commands and these.
    package init(adding own: [Command] = []) {
        commands = Command.groups.flatMap(\.value) + own
        ids = commands.enumerated().map { CommandID(number: UInt16($0), arity: Int16($1.arity), flags: $1.flags) }
        index = CommandIndex(commands.map(\.name))
    }

    package subscript(id: CommandID) -> Command { commands[Int(id.number)] }

    /// Finds a command by its name, in any case.
    package func find(_ name: UnsafeRawBufferPointer) -> CommandID? { index.position(of: name).map { ids[$0] } }

    package func find(_ name: String) -> CommandID? {
        var name = name
        return name.withUTF8 { find(UnsafeRawBufferPointer($0)) }
    }

    /// Returns a command that the code relies on.
    package func id(of name: String) -> CommandID {
        guard let id = find(name) else { invariantFailure("there is no command \(name)") }
        return id
    }
}

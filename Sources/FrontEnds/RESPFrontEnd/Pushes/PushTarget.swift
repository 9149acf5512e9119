// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineRESP
import SynclineServices

/// All that the sources of pushes know of their connection. They can write to it and cut it off, but they cannot
/// reach its commands.
protocol PushTarget: AnyObject {
    /// These two are nil once the connection has gone.
    var entry: ClientEntry? { get }
    var eventLoop: (any EventLoop)? { get }
    var version: RESPVersion { get }
    var rateBucket: RateBucket? { get }
    var takesPushes: Bool { get }
    var hasRoomForAnswers: Bool { get }
    /// The bytes that are written and not yet flushed.
    var bufferedBytes: Int { get }
    /// The number of the first command that has not been answered on the wire.
    var headNumber: UInt64 { get }
    var hasAnsweredAll: Bool { get }

    /// Writes something that the client has not asked for. `kind` names it if the client does not keep up.
    func push(_ kind: String, _ body: (inout RESPWriter) -> Void)
    /// Writes what the client has given credit for.
    func deliver(_ body: (inout RESPWriter) -> Void)
    /// Writes a part of an answer, which is no sign of a slow reader.
    func writeAsked(_ body: (inout RESPWriter) -> Void)
    func writeError(_ line: String)
    func flush()
    func cutOff(_ reason: String)
}

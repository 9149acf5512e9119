// SPDX-License-Identifier: Apache-2.0

/// The answer to a command of the connection itself that is not known at once.
enum LateReply: Sendable {
    case text(String)
    case status(String)
    case count(Int)
    case error(String)
    /// The command has written its answer itself.
    case given
}

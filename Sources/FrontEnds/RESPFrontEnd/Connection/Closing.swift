// SPDX-License-Identifier: Apache-2.0
import NIOCore

/// How far a connection is on its way out, and the timers that can send it there.
struct Closing {
    /// Whether no more commands are taken, so that the channel closes when all are answered.
    private(set) var hasBegun = false
    /// Whether the connection keeps reading after an error, so that the client is not cut off before it has read why.
    private(set) var lingers = false
    /// Whether closing begins once the commands that have arrived are taken.
    var isDue = false
    /// Whether nothing more is sent.
    private(set) var isMuted = false
    private var nextCheck: Scheduled<Void>?
    /// The timer that cuts off a client that does not close its side, from when the last answers are on their way.
    private var deadline: Scheduled<Void>?

    var awaitsClient: Bool { deadline != nil }

    mutating func begin(lingering: Bool = false) { (hasBegun, lingers) = (true, lingers || lingering) }

    mutating func mute() {
        hasBegun = true
        isMuted = true
    }

    mutating func check(at timer: Scheduled<Void>) { nextCheck = timer }

    mutating func awaitClient(until timer: Scheduled<Void>) { deadline = timer }

    mutating func end() {
        hasBegun = true
        nextCheck.take()?.cancel()
        deadline?.cancel()
    }
}

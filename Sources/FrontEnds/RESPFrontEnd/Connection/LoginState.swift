// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineLoopSupport
import SynclineServices

/// What a connection holds for its present login.
struct LoginState {
    /// The places among the principal's connections, or among those that have not logged in.
    var places: [Budget.Part] = []
    /// The timer that closes a connection that does not log in.
    private var deadline: Scheduled<Void>?
    private var listening: (login: Login, registration: UInt64)?

    var awaitsLogin: Bool { deadline != nil }

    mutating func awaitLogin(until timer: Scheduled<Void>?) { deadline = timer }

    /// Lets a connection that has its places stay without a login, as Sentinel's clients do.
    func stay() { if !places.isEmpty { deadline?.cancel() } }

    /// Tells the channel when the login ends.
    mutating func listen(to login: Login, on channel: any Channel) {
        let registration = login.ended.register {
            channel.eventLoop.execute { channel.pipeline.fireUserInboundEventTriggered(ConnectionEvent.loginEnded) }
        }
        listening = (login, registration)
    }

    mutating func leave() {
        deadline?.cancel()
        if let listening { listening.login.ended.unregister(listening.registration) }
        self = LoginState()
    }
}

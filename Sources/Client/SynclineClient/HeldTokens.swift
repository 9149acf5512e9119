// SPDX-License-Identifier: Apache-2.0
import Synchronization

/// The tokens of what a session holds, by which a break is told from a change that the session made itself.
final class HeldTokens: Sendable {
    private let holds = Mutex<[String: (token: UInt64, isChanged: Bool)]>([:])

    func granted(_ name: String, token: UInt64) {
        holds.withLock { $0[name] = (max(token, $0[name]?.token ?? 0), $0[name]?.isChanged ?? false) }
    }

    /// Notes that the session itself may change the token from now on.
    func willChange(_ name: String) { holds.withLock { $0[name]?.isChanged = true } }

    func released(_ name: String) { holds.withLock { $0[name] = nil } }

    func isChanged(_ name: String) -> Bool { holds.withLock { $0[name]?.isChanged == true } }

    /// Whether the grant was broken, and the session has taken its lock again.
    func isReplaced(_ grant: LockGrant) -> Bool {
        holds.withLock { $0[grant.name].map { !$0.isChanged && $0.token > grant.token } ?? false }
    }
}

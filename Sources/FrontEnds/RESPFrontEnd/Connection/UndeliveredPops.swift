// SPDX-License-Identifier: Apache-2.0
import Glibc
import NIOCore
import SynclineCacheCore
import SynclineTLS

/// The pops of a connection whose answers are written, and are not known to have reached a client that reads.
///
/// A client that has closed its socket looks like one that has closed only its side. An answer tells them apart: the
/// kernel of the first resets the connection, and that of the second acknowledges the bytes.
struct UndeliveredPops {
    /// What the kernel knows of the other end.
    enum Peer {
        case open
        case closing(hasAll: Bool)
        case reset
    }

    private var unsent: [PoppedMembers] = []
    /// Those that were sent after the client had closed.
    private var doubtful: [PoppedMembers] = []

    var isEmpty: Bool { unsent.isEmpty && doubtful.isEmpty }

    mutating func noteWritten(_ popped: [PoppedMembers]) { unsent += popped }

    /// Is due before what was written goes to the socket.
    mutating func send(to peer: Peer) {
        if case .closing(hasAll: true) = peer { doubtful = [] }
        if case .open = peer {} else { doubtful += unsent }
        unsent.removeAll(keepingCapacity: true)
    }

    /// Returns them in the order in which they are to be put back.
    mutating func takeAll() -> [PoppedMembers] {
        defer { self = UndeliveredPops() }
        return (doubtful + unsent).reversed()
    }
}

extension UndeliveredPops.Peer {
    /// - Parameter hasEnded: Whether the input has ended, which TLS can say before the socket does.
    init(of channel: (any Channel)?, hasEnded: Bool) {
        let found = channel?.tcpInfo
        switch found.map({ Int($0.tcpi_state) }) ?? Int(TCP_ESTABLISHED) {
        case Int(TCP_CLOSE): self = .reset
        case Int(TCP_ESTABLISHED) where !hasEnded: self = .open
        default: self = .closing(hasAll: found?.tcpi_unacked ?? 0 == 0)
        }
    }
}

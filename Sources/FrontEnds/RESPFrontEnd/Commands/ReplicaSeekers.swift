// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization

/// The hosts to which this node has lately offered itself as a replica.
///
/// Their libraries connect next and leave a replica that calls itself master, which all other clients need to hear.
final class ReplicaSeekers: Sendable {
    private static let patience = TimeAmount.seconds(5)
    private static let capacity = 4_096

    private struct Offer {
        let at: NIODeadline
        /// Whether no client of the host has checked a role or asked for the master since.
        var isOpen = true
    }

    private let offers = Mutex<[String: Offer]>([:])

    func noteOffer(to client: ClientEntry, at now: NIODeadline) {
        offers.withLock { offers in
            if offers.count >= Self.capacity { offers = [:] }
            offers[client.host] = Offer(at: now)
        }
    }

    /// Whether the client may have connected because of an offer.
    func hasFollowedOffer(_ client: ClientEntry, at now: NIODeadline) -> Bool {
        now - client.connectedAt < Self.patience
            && offers.withLock { $0[client.host] }.map { now - $0.at < Self.patience } == true
    }

    /// Returns whether the host's offer was open.
    @discardableResult
    func closeOffer(to client: ClientEntry) -> Bool {
        offers.withLock { offers in
            defer { offers[client.host]?.isOpen = false }
            return offers[client.host]?.isOpen == true
        }
    }
}

extension ClientEntry {
    fileprivate var host: String { String(address[..<(address.lastIndex(of: ":") ?? address.endIndex)]) }
}

// SPDX-License-Identifier: Apache-2.0
package import SynclineTLS
package import SynclineWire

/// Why a link between two nodes ended or did not come up.
package enum LinkFailure: Error, Equatable, Sendable, CustomStringConvertible {
    case connectFailed(String)
    case handshakeTimeout
    /// Nothing was received for this long.
    case silent(milliseconds: UInt64)
    case closedByPeer
    /// The system's error, such as a reset.
    case socket(String)
    /// This node turned the peer away.
    case refused(HandshakeRefusal)
    /// The peer turned this node away.
    case refusedByPeer(HandshakeRefusal)
    /// A node without data asked which cluster this is, and was told.
    case clusterAsked
    /// The peer broke the protocol.
    case violation(WireError)
    /// Messages on a link that carries none in this direction.
    case unexpectedMessages
    /// A newer link from the same peer took its place.
    case replaced
    case otherProcess
    case tooManyHandshakes(limit: Int)
    case tls(TLSFailure)
    case authorityRemoved
    case noMember
    case shutdown

    package init(dialling error: any Error) {
        switch error {
        case let failure as TLSFailure: self = failure == .abandoned ? .handshakeTimeout : .tls(failure)
        default: self = .connectFailed(error.inWords)
        }
    }

    package init(caught error: any Error) { self = (error as? TLSFailure).map(Self.tls) ?? .socket(error.inWords) }

    package var description: String {
        switch self {
        case .connectFailed(let error): "the connection failed: \(error)"
        case .handshakeTimeout: "the handshake did not finish in time"
        case .silent(let milliseconds): "the peer was silent for \(milliseconds) ms"
        case .closedByPeer: "the peer closed the connection"
        case .socket(let error): error
        case .refused(let refusal): "this node refused the peer: \(Self.ownSide(refusal))"
        case .refusedByPeer(let refusal): "this node was refused by the peer: \(refusal)"
        case .clusterAsked: "the peer has asked which cluster this is"
        // The first bytes of a ClientHello read as such a length.
        case .violation(.frameTooLarge(let length, _)) where length & 0xFC_FFFF == 0x0316:
            "the peer began TLS, but this node's setting tls is off"
        case .violation(let error): "the peer violated the protocol: \(error)"
        case .unexpectedMessages: "the peer violated the protocol: it sent messages against the link's direction"
        case .replaced: "the link was replaced by a newer link"
        case .otherProcess: "another process of the peer is still connected"
        case .tooManyHandshakes(let limit): "this node refused the peer: \(limit) handshakes are still unfinished"
        case .tls(let failure): failure.description
        case .authorityRemoved: "an authority was removed from tls-ca, so the link is made anew"
        case .noMember: "the peer is no member any more"
        case .shutdown: "this node is shutting down"
        }
    }

    /// Broke a rule, as opposed to a network that failed.
    package var isRejection: Bool {
        switch self {
        // A member that is down is still dialled, and its address may have been given to another.
        case .refused(.otherNode), .refusedByPeer(.otherNode): false
        case .refused, .refusedByPeer, .violation, .unexpectedMessages, .tooManyHandshakes: true
        case .connectFailed, .handshakeTimeout, .silent, .closedByPeer, .socket, .clusterAsked, .replaced, .tls,
            .otherProcess, .authorityRemoved, .noMember, .shutdown:
            false
        }
    }

    /// Only a changed configuration or version helps: no use in trying again soon.
    var needsOperator: Bool {
        switch self {
        case .refused, .refusedByPeer, .tls: true
        default: false
        }
    }

    /// The refusal's own text is written for the one who is refused.
    private static func ownSide(_ refusal: HandshakeRefusal) -> String {
        switch refusal {
        case .wrongCluster, .restored, .rival: "the peer belongs to another cluster"
        case .wrongVersion(let min, let max):
            "the peer does not speak protocol version \(min) to \(max). \(HandshakeRefusal.upgradeAdvice)"
        case .unknownNode(let name): "node \(name) is not the peer expected here"
        case .sameNode(let name): "the peer is called \(name), as this node is"
        case .shardCountDiffers(let count): "the peer's number of shards is not \(count)"
        case .configurationDiffers: "the peer has different members, copies or quotas, or is from another restore"
        case .staleData(let last): "the peer's data is older than when it was last met, in incarnation \(last)"
        case .copy(let name): "the peer's data directory is a copy of that of \(name), which was running"
        case .removed: "the peer was removed from the cluster"
        case .otherNode: "the peer meant another node"
        case .notCertified(let name): "the certificate does not name \(name)"
        case .tlsRequired(let name): "\(name) came without TLS, but this node's setting tls is required"
        }
    }
}

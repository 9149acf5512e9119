// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Where a peer listens for the other nodes.
package struct PeerAddress: Sendable, Equatable {
    package let id: NodeID
    package let name: String
    /// A name or an address; resolved anew at each attempt to connect.
    package var host: String
    package var port: Int

    /// Without an id, this is the first node of the name.
    package init(id: NodeID? = nil, name: String, host: String, port: Int) {
        self.id = id ?? NodeID(name: name)
        self.name = name
        self.host = host
        self.port = port
    }
}

/// What a connected peer said about itself.
package struct PeerInfo: Sendable, Equatable {
    package var name: String
    package var incarnation: UInt64
    /// `host:port`, or empty when it serves none.
    package var clientAddress: String
    package var httpAddress: String
    /// The newest of the peer protocol that both nodes speak.
    package var version: UInt16
    package var served = UInt8.max
    package var mapVersion: UInt64 = 0
}

extension PeerInfo {
    package init(_ hello: Hello) {
        self.init(
            name: hello.nodeName,
            incarnation: hello.incarnation,
            clientAddress: hello.clientAddress,
            httpAddress: hello.httpAddress,
            version: min(hello.maxVersion, HandshakePolicy.maxVersion),
            served: hello.served,
            mapVersion: hello.mapVersion
        )
    }
}

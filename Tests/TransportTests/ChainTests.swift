// SPDX-License-Identifier: Apache-2.0
import Crypto
import Foundation
import SwiftASN1
import Testing
import X509

@testable import SynclineTLS

@Suite("The paths that are judged")
struct ChainTests {
    private typealias Party = (name: DistinguishedName, key: X509.Certificate.PrivateKey)

    private func party(_ name: String) throws -> Party {
        (try DistinguishedName { CommonName(name) }, .init(P256.Signing.PrivateKey()))
    }

    private func authority(_ subject: Party, by issuer: Party) throws -> SynclineTLS.Certificate {
        let made = try X509.Certificate(
            version: .v3,
            serialNumber: .init(),
            publicKey: subject.key.publicKey,
            notValidBefore: Date(timeIntervalSince1970: 0),
            notValidAfter: Date(timeIntervalSince1970: 1),
            issuer: issuer.name,
            subject: subject.name,
            extensions: .init { Critical(BasicConstraints.isCertificateAuthority(maxPathLength: nil)) },
            issuerPrivateKey: issuer.key
        )
        return try CertificateBundle(pem: made.serializeAsPEM().pemString, from: "").certificates[0]
    }

    @Test("only descendants of a root count, and no name and key comes back further down")
    func descendants() throws {
        let (root, middle, low, other) = try (party("root"), party("middle"), party("low"), party("root"))
        let wanted = try [authority(middle, by: root), authority(middle, by: root), authority(low, by: middle)]
        let circles = try [authority(middle, by: middle), authority(middle, by: low), authority(root, by: middle)]
        let (all, anchor) = try (circles + [authority(low, by: other)] + wanted, authority(root, by: root))
        let leaf = try authority(party("leaf"), by: low)
        #expect(
            CertificatePath.all(from: leaf, among: all, to: [anchor]).map(\.certificates)
                == wanted.prefix(2).map { [leaf, wanted[2], $0, anchor] }
        )
    }

    @Test("a certificate names a node by its id, and by a wildcard or an address only where the setting allows it")
    func names() throws {
        let issued = try Credentials.authority(name: "ca", days: 1)
            .issue(node: "a", hosts: ["*.sync.test", "10.0.0.7"], days: 1)
        let certificate = try CertificateBundle(pem: issued.certificate, from: "").certificates[0]
        func rules(_ node: String, at address: String = "10.0.0.8") -> [PeerNames] {
            [.exact, .host, .any].filter { certificate.names(node: node, at: address, by: $0) }
        }
        for node in ["A", "10.0.0.7"] { #expect(rules(node) == [.exact, .host, .any]) }
        #expect(rules("B.sync.test") == [.host, .any])
        for address in ["10.0.0.7", "::ffff:10.0.0.7"] { #expect(rules("b", at: address) == [.host, .any]) }
        for node in ["b", "sync.test", "c.b.sync.test", "b.sync.testing"] { #expect(rules(node) == [.any]) }
    }
}

// SPDX-License-Identifier: Apache-2.0
import Crypto
import Foundation
import SwiftASN1
import Testing
import X509

@testable import SynclineTLS

@Suite("The paths that are judged")
struct ChainTests {
    private typealias Field = X509.Certificate.Extension
    private typealias Party = (name: DistinguishedName, key: X509.Certificate.PrivateKey)

    private func party(_ name: String) throws -> Party {
        (try DistinguishedName { CommonName(name) }, .init(P256.Signing.PrivateKey()))
    }

    private func authority(_ subject: Party, by issuer: Party, with more: Field? = nil) throws
        -> SynclineTLS.Certificate
    {
        var extensions = try X509.Certificate.Extensions {
            Critical(BasicConstraints.isCertificateAuthority(maxPathLength: nil))
        }
        if let more { extensions[oid: more.oid] = more }
        let made = try X509.Certificate(
            version: .v3,
            serialNumber: .init(),
            publicKey: subject.key.publicKey,
            notValidBefore: Date(timeIntervalSince1970: 0),
            notValidAfter: Date(timeIntervalSince1970: 4_000_000_000),
            issuer: issuer.name,
            subject: subject.name,
            extensions: extensions,
            issuerPrivateKey: issuer.key
        )
        return try CertificateBundle(pem: made.serializeAsPEM().pemString, from: "").certificates[0]
    }

    /// Judges a path of three certificates, which have these extensions by their depth.
    private func flaw(with fields: [Int: Field]) throws -> String? {
        let parties = try ["leaf", "middle", "root"].map { try party($0) }
        let chain = try parties.indices.map {
            try authority(parties[$0], by: parties[min($0 + 1, 2)], with: fields[$0])
        }
        return CertificatePath(certificates: chain).flaw(for: .server)
    }

    @Test("a malformed extension is refused at every depth", arguments: [0, 1, 2])
    func malformed(depth: Int) throws {
        let fields = [
            Field(oid: .X509ExtensionID.keyUsage, critical: false, value: [4, 2, 0, 0x84]),
            Field(oid: .X509ExtensionID.extendedKeyUsage, critical: false, value: [5, 0]),
            Field(oid: .X509ExtensionID.subjectAlternativeName, critical: false, value: [5, 0]),
            Field(oid: .X509ExtensionID.basicConstraints, critical: false, value: [0x30, 6, 1, 1, 0xff, 2, 1, 0xff]),
        ]
        for field in fields {
            let found = try flaw(with: [depth: field]) ?? "none"
            #expect(found.hasSuffix("has a malformed extension \(field.oid)"))
        }
    }

    @Test("a root excludes the alternative names of every certificate below it", arguments: [0, 1])
    func excluded(depth: Int) throws {
        func address(_ bytes: UInt8...) -> GeneralName { .ipAddress(ASN1OctetString(contentBytes: bytes[...])) }
        let (prod, test) = try (party("prod").name, party("test").name)
        let cases: [(subtree: GeneralName, inside: GeneralName, outside: GeneralName)] = [
            (.dnsName("prod.example"), .dnsName("a-.prod.example"), .dnsName("a-.example")),
            (address(10, 0, 0, 1, 255, 0, 0, 255), address(10, 9, 9, 1), address(10, 9, 9, 2)),
            (.directoryName(prod), .directoryName(prod), .directoryName(test)),
        ]
        for (subtree, inside, outside) in cases {
            let constraint = try NameConstraints(excludedSubtrees: [subtree]).makeCertificateExtension()
            let flaws: [String?] = try [inside, outside].map { name in
                try flaw(with: [2: constraint, depth: SubjectAlternativeNames([name]).makeCertificateExtension()])
            }
            #expect(flaws == ["the certificate is outside the names or the depth that its authority allows", nil])
        }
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

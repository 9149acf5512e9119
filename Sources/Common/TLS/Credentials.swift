// SPDX-License-Identifier: Apache-2.0
import Crypto
import FoundationEssentials
import Glibc
import SwiftASN1
package import SynclineSecrets
import X509

/// A certificate and its private key, both in PEM form.
package struct Credentials: Sendable {
    package let certificate: String
    package let key: Secret

    private typealias Extensions = X509.Certificate.Extensions

    private static let lifetimes = 1...36_500
    /// A certificate is valid from an hour ago, because the clocks of other machines may be behind.
    private static let clockSlack: Double = 3_600

    package init(certificate: String, key: Secret) {
        self.certificate = certificate
        self.key = key
    }

    package init(certificateFile: String, keyFile: String) throws(CertificateError) {
        self.init(certificate: try Secret(pemFile: certificateFile).revealed, key: try Secret(pemFile: keyFile))
    }

    package static func authority(name: String, days: Int) throws(CertificateError) -> Credentials {
        try make(name, days: days, signer: nil) {
            try Extensions {
                Critical(BasicConstraints.isCertificateAuthority(maxPathLength: 0))
                Critical(KeyUsage(keyCertSign: true, cRLSign: true))
            }
        }
    }

    /// Signs a certificate that serves both sides of a connection. It names the node, the hosts and loopback.
    package func issue(node: String, hosts: [String], days: Int) throws(CertificateError) -> Credentials {
        let bundle = try CertificateBundle(pem: certificate, from: "the authority's file")
        let pair = try KeyPair(bundle, key: key, from: "the authority's key")
        let authority = pair.certificate
        guard let key = pair.signingKey else {
            throw CertificateError(
                "the authority's key has a form that is not supported; write it anew with openssl pkey"
            )
        }
        guard authority.isAuthority else { throw CertificateError("\(authority.subject) is not an authority") }
        guard authority.expiry > Date() else {
            throw CertificateError("the authority expired at \(authority.validUntil)")
        }
        guard Self.isName(node[...]) else {
            throw CertificateError("'\(node)' is not a node name; use letters, digits, '.', '_' and '-'")
        }
        // Peers look for the node among the DNS names, also if it is named like an address.
        var names = [GeneralName.dnsName(node)]
        for host in [node] + hosts + ["localhost", "127.0.0.1", "::1"] {
            let name = try Self.alternativeName(host)
            if !names.contains(name) { names.append(name) }
        }
        return try Self.make(node, days: days, signer: (authority.x509, key)) {
            try Extensions {
                Critical(BasicConstraints.notCertificateAuthority)
                Critical(KeyUsage(digitalSignature: true))
                try ExtendedKeyUsage([.serverAuth, .clientAuth])
                SubjectAlternativeNames(names)
            }
        }
    }

    private static func alternativeName(_ host: String) throws(CertificateError) -> GeneralName {
        let bare = host.hasPrefix("[") && host.hasSuffix("]") ? String(host.dropFirst().dropLast()) : host
        for (family, length) in [(AF_INET, 4), (AF_INET6, 16)] {
            var packed = [UInt8](repeating: 0, count: length)
            if inet_pton(family, bare, &packed) == 1 { return .ipAddress(ASN1OctetString(contentBytes: packed[...])) }
        }
        guard isName(host.dropFirst(host.hasPrefix("*.") ? 2 : 0)) else {
            throw CertificateError("'\(host)' is neither a host name nor an IP address; give it without a port")
        }
        return .dnsName(host)
    }

    private static func isName(_ name: Substring) -> Bool {
        guard let first = name.first, first.isLetter || first.isNumber, name.count <= 253 else { return false }
        return name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "." || $0 == "_" || $0 == "-") }
    }

    /// Without a signer the certificate signs itself.
    private static func make(
        _ name: String,
        days: Int,
        signer: (certificate: X509.Certificate, key: X509.Certificate.PrivateKey)?,
        extensions: () throws -> Extensions
    ) throws(CertificateError) -> Credentials {
        guard lifetimes.contains(days) else {
            throw CertificateError("a certificate lasts 1 to \(lifetimes.upperBound) days, not \(days)")
        }
        guard (1...63).contains(name.utf8.count) else { throw CertificateError("the name must have 1 to 63 bytes") }
        // P-256 signs thirty times as fast as RSA-2048, and every client knows it.
        let key = X509.Certificate.PrivateKey(P256.Signing.PrivateKey())
        let (serial, now) = (UInt64.random(in: 1 ... .max), Date())
        do {
            let subject = try DistinguishedName {
                CommonName(name)
                // Some clients try only the first authority of a name, so the old and the new one must not share
                // theirs.
                if signer == nil { OrganizationalUnitName(String(serial, radix: 16)) }
            }
            // Strict clients, such as Python from 3.13, refuse a chain without the identifiers of its keys.
            let own = SubjectKeyIdentifier(hash: key.publicKey)
            let signers = try signer.map { try identifier(of: $0.certificate) }
            var all = try extensions()
            try all.append(own.makeCertificateExtension())
            try all.append(
                (signers ?? AuthorityKeyIdentifier(keyIdentifier: own.keyIdentifier)).makeCertificateExtension()
            )
            let certificate = try X509.Certificate(
                version: .v3,
                serialNumber: .init(serial),
                publicKey: key.publicKey,
                notValidBefore: now - clockSlack,
                notValidAfter: now + Double(days * 86_400),
                issuer: signer?.certificate.subject ?? subject,
                subject: subject,
                extensions: all,
                issuerPrivateKey: signer?.key ?? key
            )
            return try Credentials(
                certificate: certificate.serializeAsPEM().pemString + "\n",
                key: Secret(key.serializeAsPEM().pemString + "\n")
            )
        } catch {
            throw CertificateError("the certificate could not be made: \(error.inWords)")
        }
    }

    private static func identifier(of authority: X509.Certificate) throws -> AuthorityKeyIdentifier {
        try authority.extensions.subjectKeyIdentifier.map { AuthorityKeyIdentifier(keyIdentifier: $0.keyIdentifier) }
            ?? AuthorityKeyIdentifier(
                authorityCertIssuer: [.directoryName(authority.issuer)],
                authorityCertSerialNumber: authority.serialNumber
            )
    }
}

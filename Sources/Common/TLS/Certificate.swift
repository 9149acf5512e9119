// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import NIOCore
import NIOSSL
import SwiftASN1
import SynclineSecrets
import X509

/// A reason why a certificate or key cannot be made or used, in words for the operator.
package struct CertificateError: Error, Equatable, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}

/// An X.509 certificate, as the TLS library sends it and as the verifier reads it.
package struct Certificate: Sendable, Equatable {
    let source: NIOSSLCertificate
    let x509: X509.Certificate
    let signature: CertificateSignature
    private let names: (subject: [String], issuer: [String])

    /// The error names the kind of certificate, as the object of "holds" or "showed".
    init(_ source: NIOSSLCertificate) throws(CertificateError) {
        let fields = try CertificateFields((try? source.toDERBytes()) ?? [])
        (self.source, x509, signature) = (source, try fields.read(), CertificateSignature(fields))
        names = (x509.subject.folded, x509.issuer.folded)
    }

    package static func == (left: Certificate, right: Certificate) -> Bool { left.source == right.source }

    var isSelfIssued: Bool { names.subject == names.issuer }
    var isRoot: Bool { isSelfIssued && (signature.flaw != nil || isSigned(by: self)) }
    var isCurrent: Bool { x509.notValidBefore <= Date() && Date() <= expiry }

    func namesIssuer(_ other: Certificate) -> Bool { names.issuer == other.names.subject }

    func isSigned(by other: Certificate) -> Bool { namesIssuer(other) && signature.isValid(for: other.x509.publicKey) }

    /// A renewed or cross-signed authority has several certificates with one name and key.
    func isTwin(of other: Certificate) -> Bool {
        names.subject == other.names.subject && x509.publicKey == other.x509.publicKey
    }

    package var subject: String { Self.text(x509.subject) }
    package var issuer: String { Self.text(x509.issuer) }
    package var validFrom: String { x509.notValidBefore.ISO8601Format() }
    package var validUntil: String { expiry.ISO8601Format() }
    var expiry: Date { x509.notValidAfter }

    package var isAuthority: Bool { x509.maySign || x509.isOldRoot }

    /// The digits that `openssl x509 -serial` prints, but the two's complement of a negative number.
    package var serial: String {
        let bytes = x509.serialNumber.bytes.drop { $0 == 0 }
        return bytes.isEmpty ? "0" : bytes.hexadecimal.uppercased()
    }

    package var dnsNames: [String] {
        alternativeNames.compactMap { if case .dnsName(let name) = $0 { name } else { nil } }
    }

    package var addresses: [String] {
        alternativeNames.compactMap { name in
            guard case .ipAddress(let packed) = name else { return nil }
            return try? SocketAddress(packedIPAddress: ByteBuffer(bytes: packed.bytes), port: 0).ipAddress
        }
    }

    var alternativeNames: [GeneralName] { (try? x509.extensions.subjectAlternativeNames).map(Array.init) ?? [] }

    /// Writes a name as `/CN=a/OU=b`, with the bytes that are not printable ASCII escaped.
    private static func text(_ name: DistinguishedName) -> String {
        name.joined().flatMap { "/\($0)".utf8 }
            .map { (0x20...0x7e).contains($0) ? String(Unicode.Scalar($0)) : "\\x" + [$0].hexadecimal.uppercased() }
            .joined()
    }
}

extension DistinguishedName {
    /// The form in which names are compared: their type of string, case and spacing do not count (RFC 5280, 7.1).
    var folded: [String] { map { $0.map { "\($0.type)=\($0.folded)" }.sorted().joined(separator: "\n") } }
}

extension RelativeDistinguishedName.Attribute {
    fileprivate var folded: String {
        var coder = DER.Serializer()
        try? coder.serialize(self)
        guard let value = try? DER.parse(coder.serializedBytes).children.last else { return description }
        let bytes = Array(value.primitive ?? value.encodedBytes)
        let width = [.teletexString: 1, .bmpString: 2, .universalString: 4][value.identifier]
        let text = width.map { width in
            let units = stride(from: 0, to: bytes.count, by: width).map { start in
                bytes[start...].prefix(width).reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
            }
            return String(decoding: units, as: UTF32.self)
        }
        let words = (text ?? String(decoding: bytes, as: UTF8.self)).lowercased().split(whereSeparator: \.isWhitespace)
        return words.joined(separator: " ")
    }
}

// SPDX-License-Identifier: Apache-2.0
import Crypto
import FoundationEssentials
import SwiftASN1
import X509
import _CryptoExtras

/// The signature under a certificate, with the bytes that it covers.
struct CertificateSignature: Sendable {
    private enum Scheme {
        case usual(X509.Certificate.SignatureAlgorithm)
        case pss(any HashFunction.Type)
        case refused(String)
    }

    private static func rsa(_ number: UInt) -> ASN1ObjectIdentifier { [1, 2, 840, 113_549, 1, 1, number] }
    private static func ecdsa(_ number: UInt) -> ASN1ObjectIdentifier { [1, 2, 840, 10_045, 4, 3, number] }
    private static func sha2(_ number: UInt) -> ASN1ObjectIdentifier { [2, 16, 840, 1, 101, 3, 4, 2, number] }
    private static let weak = "which is too weak; have it signed again with SHA-256"

    private let scheme: Scheme
    private let signed: ArraySlice<UInt8>
    private let value: ArraySlice<UInt8>

    init(_ fields: CertificateFields) {
        (signed, value) = (fields.body.encodedBytes, fields.signature.primitive?.dropFirst() ?? [])
        scheme =
            switch fields.algorithm.oid {
            case Self.rsa(11): .usual(.sha256WithRSAEncryption)
            case Self.rsa(12): .usual(.sha384WithRSAEncryption)
            case Self.rsa(13): .usual(.sha512WithRSAEncryption)
            case Self.ecdsa(2): .usual(.ecdsaWithSHA256)
            case Self.ecdsa(3): .usual(.ecdsaWithSHA384)
            case Self.ecdsa(4): .usual(.ecdsaWithSHA512)
            case [1, 3, 101, 112]: .usual(.ed25519)
            case Self.rsa(10): Self.pss(fields.algorithm.children.last)
            case Self.rsa(5), [1, 2, 840, 10_045, 4, 1]: .refused("SHA-1, \(Self.weak)")
            case Self.rsa(4): .refused("MD5, \(Self.weak)")
            case let other: .refused("the algorithm \(other?.description ?? "none"), which is not supported")
            }
    }

    /// The TLS library and swift-crypto both take only the form that RFC 8446 prescribes.
    private static func pss(_ parameters: ASN1Node?) -> Scheme {
        guard let digest = parameters?.field(0)?.oid else { return .refused("SHA-1, \(weak)") }
        let known: [ASN1ObjectIdentifier: any HashFunction.Type] = [
            sha2(1): SHA256.self, sha2(2): SHA384.self, sha2(3): SHA512.self,
        ]
        func length<Hash: HashFunction>(_: Hash.Type) -> Int { Hash.Digest.byteCount }
        guard let hash = known[digest], parameters?.field(1)?.children.last?.oid == digest,
            let salt = parameters?.field(2), (try? Int(derEncoded: salt)) == length(hash)
        else {
            return .refused(
                "RSA-PSS in a form that is not supported; use SHA-2 and a salt as long as the digest, which is "
                    + "-sigopt rsa_pss_saltlen:digest for openssl"
            )
        }
        return .pss(hash)
    }

    /// The reason why no signature of this kind is believed.
    var flaw: String? { if case .refused(let words) = scheme { "is signed with \(words)" } else { nil } }

    func isValid(for key: X509.Certificate.PublicKey) -> Bool {
        func isValid<Hash: HashFunction>(_: Hash.Type) -> Bool {
            let signature = _RSA.Signing.RSASignature(rawRepresentation: value)
            return _RSA.Signing.PublicKey(key)?.isValidSignature(signature, for: Hash.hash(data: signed), padding: .PSS)
                ?? false
        }
        switch scheme {
        case .usual(let algorithm): return key.isValidSignature(value, for: signed, signatureAlgorithm: algorithm)
        case .pss(let hash): return isValid(hash)
        case .refused: return false
        }
    }
}

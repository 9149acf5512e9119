// SPDX-License-Identifier: Apache-2.0
import SwiftASN1
import X509

/// The parts of a certificate's encoding, for what the library does not read or does not explain.
struct CertificateFields {
    private static let rsaKey: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 1, 1]
    private static let sha256WithRSA: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 1, 11]
    private static let extensionsTag = ASN1Identifier(tagWithNumber: 3, tagClass: .contextSpecific)
    static let notDER = CertificateError("a certificate whose encoding is not strict DER; have it issued again")

    /// The part that is signed.
    let body: ASN1Node
    let algorithm: ASN1Node
    let signature: ASN1Node

    init(_ bytes: [UInt8]) throws(CertificateError) {
        guard let parts = try? DER.parse(bytes).children, parts.count == 3 else { throw Self.notDER }
        (body, algorithm, signature) = (parts[0], parts[1], parts[2])
        guard body.children.contains(where: { $0.encodedBytes == algorithm.encodedBytes }) else { throw Self.notDER }
    }

    /// The library reads nothing of a certificate whose kind of signature it does not know. So it is shown a kind that
    /// it knows, and only `CertificateSignature` may judge the signature.
    func read() throws(CertificateError) -> X509.Certificate {
        func replace(_ node: ASN1Node, into coder: inout DER.Serializer) throws {
            // The library refuses a negative serial number, so it is written without a sign.
            if node.identifier == .integer, let serial = node.primitive { return try coder.serialize(serial) }
            guard node.identifier != Self.extensionsTag else { return try Self.writeStrictly(node, into: &coder) }
            guard node.encodedBytes == algorithm.encodedBytes else { return coder.serialize(node) }
            try coder.appendConstructedNode(identifier: .sequence) { try $0.serialize(Self.sha256WithRSA) }
        }
        do {
            var coder = DER.Serializer()
            try coder.appendConstructedNode(identifier: .sequence) { coder in
                try coder.appendConstructedNode(identifier: .sequence) { coder in
                    for field in body.children { try replace(field, into: &coder) }
                }
                try replace(algorithm, into: &coder)
                coder.serialize(signature)
            }
            return try X509.Certificate(derEncoded: coder.serializedBytes)
        } catch {
            throw keyFlaw.map { CertificateError("a certificate with \($0)") } ?? Self.notDER
        }
    }

    /// Some authorities spell out a flag that is false, or write 1 for true. TLS libraries take both, but DER does not.
    private static func writeStrictly(_ node: ASN1Node, into coder: inout DER.Serializer, isValue: Bool = false) throws
    {
        if let bytes = node.primitive {
            guard node.identifier == .boolean, bytes.count == 1 else { return coder.serialize(node) }
            if bytes.first != 0 { try coder.serialize(true) }
            return
        }
        let hasFlagInValue = !isValue && node.oid == .X509ExtensionID.basicConstraints
        try coder.appendConstructedNode(identifier: node.identifier) { coder in
            for child in node.children {
                if hasFlagInValue, child.identifier == .octetString, let value = try? DER.parse(child.primitive ?? []) {
                    var inner = DER.Serializer()
                    try writeStrictly(value, into: &inner, isValue: true)
                    try coder.serialize(ASN1OctetString(contentBytes: inner.serializedBytes[...]))
                } else {
                    try writeStrictly(child, into: &coder, isValue: isValue)
                }
            }
        }
    }

    private var keyFlaw: String? {
        // The version, which may be left out, has a tag of its own.
        let fields = body.children.drop { $0.identifier.tagClass == .contextSpecific }
        guard let key = fields.dropFirst(5).first, (try? X509.Certificate.PublicKey(derEncoded: key)) == nil else {
            return nil
        }
        guard key.children.first?.oid == Self.rsaKey, let bits = key.children.last?.primitive?.dropFirst(),
            let modulus = try? DER.parse(bits).children.first?.primitive?.drop(while: { $0 == 0 }),
            let first = modulus.first, modulus.count <= 256
        else { return "a kind of key that is not supported; use P-256, P-384, P-521, Ed25519 or plain RSA" }
        return "an RSA key of \(modulus.count * 8 - first.leadingZeroBitCount) bits; at least 2048 bits are needed"
    }
}

extension ASN1Node {
    var children: [ASN1Node] { if case .constructed(let nodes) = content { Array(nodes) } else { [] } }
    var primitive: ArraySlice<UInt8>? { if case .primitive(let bytes) = content { bytes } else { nil } }
    /// The identifier with which a sequence begins.
    var oid: ASN1ObjectIdentifier? { children.first.flatMap { try? ASN1ObjectIdentifier(derEncoded: $0) } }

    /// Returns the content of the field with this explicit tag.
    func field(_ tag: UInt) -> ASN1Node? {
        children.first { $0.identifier == ASN1Identifier(tagWithNumber: tag, tagClass: .contextSpecific) }?
            .children.first
    }
}

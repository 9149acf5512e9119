// SPDX-License-Identifier: Apache-2.0
package import SynclineSecrets

/// A token as the clients of SQS know it: an access key id with its secret.
package struct SQSSigner: Equatable, Sendable {
    static let noKey = "this node has no key for SQS credentials; give every node the same SYNCLINE_SQS_KEY_FILE"

    package let login: Login
    let digest: [UInt8]
    let keys: SQSKeys

    /// The secrets that are valid, of which there are two during a rotation.
    package var secrets: [Secret] { keys.secrets(of: digest) }

    package static func == (left: Self, right: Self) -> Bool { left.login === right.login && left.keys === right.keys }
}

extension AccessContext {
    /// Returns the credentials of the caller's own token.
    package func sqsCredentials() throws(Problem) -> (id: String, secret: Secret) {
        guard login.kind == .principal else { throw login.kind == .unchecked ? .tokensAreOff : .noToken }
        let signer = try authenticator.signer(of: login)
        return (SQSKeys.id(of: signer.digest), signer.secrets[0])
    }
}

// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineCommandSupport
import SynclineSecrets

/// The password of `syncline dev`, which the nodes get as their admin token.
struct DevPassword {
    struct SQSCredentials: SnakeCaseReport {
        var accessKeyId: String
        var secretAccessKey: String
    }

    let secret: Secret

    /// Returns nil for an empty text, which is no password in Redis either.
    init?(_ text: String) throws {
        guard !text.isEmpty else { return nil }
        secret = Secret(text)
        // The nodes read it from a file, of which they take each line without the blanks around it.
        guard !secret.isComment else { throw ValidationError("--password must not begin with #") }
        guard secret.lines == [secret] else {
            throw ValidationError("--password must be one line that neither begins nor ends with a blank")
        }
    }

    private var digest: [UInt8] { Cryptography.sha256(Array(secret.revealed.utf8)) }

    /// The key follows from the password, so that a project can write its credentials down once.
    private var sqsKey: Secret { Secret(Cryptography.sha256(digest).hexadecimal) }

    var sqsCredentials: SQSCredentials? {
        SQSKeys(sqsKey)?.secrets(of: digest).first.map {
            SQSCredentials(accessKeyId: SQSKeys.id(of: digest), secretAccessKey: $0.revealed)
        }
    }

    /// Writes the nodes' secrets into the folder, and returns the variables that name them.
    func write(to folder: String) throws -> [String: String] {
        try NewFile.create("\(folder)/admin.token", secret.revealed)
        try NewFile.create("\(folder)/sqs.keys", sqsKey.revealed)
        return [
            "SYNCLINE_ADMIN_TOKEN_FILE": "\(folder)/admin.token",
            "SYNCLINE_SQS_KEY_FILE": "\(folder)/sqs.keys",
            "SYNCLINE_WEAK_ADMIN_TOKEN": "true",
        ]
    }
}

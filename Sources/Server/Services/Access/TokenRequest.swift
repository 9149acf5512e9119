// SPDX-License-Identifier: Apache-2.0
import Logging
package import SynclineAccessCore
import SynclineReplica
package import SynclineSecrets

/// What a front end asks about tokens. Only the command leaves this node, and it holds only a digest.
package struct TokenRequest: Sendable {
    /// Without a command, the request lists the principals.
    package var command: AccessCommand?
    /// The token that this node made, which it shows once in the answer.
    package var token: Secret?

    package init(command: AccessCommand? = nil, token: Secret? = nil) {
        (self.command, self.token) = (command, token)
    }

    func result(_ response: Response) -> ServiceResult {
        switch response {
        case .access(.refused(let refusal)): .denied(Problem(refusal, of: audited?.principal ?? ""))
        case .access(let answer): .token(TokenResult(request: self, answer: answer))
        case .unavailable(.unknown, let reason):
            .denied(Problem(.unknown, "\(reason); the outcome is unknown, so list the tokens to find out"))
        default: .denied(Problem(response) ?? .unanswered)
        }
    }

    /// The audit trail tells this of a change.
    var audited: (principal: String, fields: Logger.Metadata)? {
        func fields(_ id: String?, _ grants: [Grant]? = nil, _ limits: Principal.Limits? = nil) -> Logger.Metadata {
            let all: [String: String?] = [
                "token_id": id, "grants": grants?.map(\.description).joined(separator: "; "),
                "rate_ops": limits?.operations?.description, "rate_bytes": limits?.bytes?.description,
                "max_connections": limits?.connections?.description,
            ]
            return all.compactMapValues { $0.map { .string($0) } }
        }
        return switch command {
        case .create(let name, let token, let grants, let limits, _): (name, fields(token.id, grants, limits))
        case .update(let name, let grants, let limits): (name, fields(nil, grants, limits))
        case .revoke(let name, let id): (name, fields(id))
        case nil: nil
        }
    }
}

package struct TokenResult: Sendable {
    package let request: TokenRequest
    package let answer: AccessResponse

    package var version: UInt64? { if case .changed(let version) = answer { version } else { nil } }
}

extension Problem {
    init(_ refusal: AccessRefusal, of name: String) {
        switch refusal {
        case .badName: self.init(.invalid, "the names 'admin' and 'default' are reserved; choose another")
        case .badGrants:
            self.init(
                .invalid,
                "a principal needs 1 to \(Principal.maxGrants) grants, such as 'read,write cache:user:*'"
            )
        case .noPrincipal: self = .notFound("there is no principal '\(name)'")
        case .noToken: self = .notFound("principal '\(name)' has no token with this id")
        case .differs:
            let next = "leave them out to add a token, or update the principal"
            self.init(.conflict, "principal '\(name)' exists with other grants or limits; \(next)")
        case .tokenTaken: self.init(.conflict, "this secret is already registered; nothing was changed")
        case .tooManyTokens:
            self.init(.limit, "principal '\(name)' already has \(Principal.maxTokens) tokens; revoke one first")
        case .tableFull: self.init(.limit, "the table of principals is full; revoke some or shorten their grants")
        case .olderNode:
            self.init(.unavailable, "the first token can be made once every node of shard 0 is up; nothing was done")
        }
    }
}

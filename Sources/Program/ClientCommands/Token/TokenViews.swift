// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport

/// The body of `POST /v1/tokens` and of `PATCH /v1/tokens/{name}`.
struct TokenBody: SnakeCaseReport, Equatable {
    var name: String?
    var ttlMs: Int?
    var secret: String?
    var grants: [String]?
    var rateOps: UInt64?
    var rateBytes: UInt64?
    var maxConnections: UInt64?
}

struct IssuedToken: SnakeCaseReport, Decodable {
    var name: String
    var id: String
    var token: String?
    var expiresAt: Int64?
    var version: UInt64
}

struct PrincipalsView: SnakeCaseReport, Decodable {
    var principals: [PrincipalView]
}

struct PrincipalView: SnakeCaseReport, Decodable {
    struct Token: Codable {
        var id: String
        var expiresAt: Int64?
    }

    var name: String
    var grants: [String]
    var rateOps: UInt64?
    var rateBytes: UInt64?
    var maxConnections: UInt64?
    var tokens: [Token]

    /// Each token has a row, and so has a principal without any.
    var rows: [[String]] {
        let rights = [rateOps, rateBytes, maxConnections].map { $0?.description ?? "-" }
        return (tokens.isEmpty ? [Token(id: "-")] : tokens).map {
            [name, $0.id, dateText($0.expiresAt)] + rights + [grants.joined(separator: "; ")]
        }
    }
}

struct CallerView: Codable {
    var name: String
    var grants: [String]
}

struct SQSCredentials: SnakeCaseReport, Decodable {
    var accessKeyId: String
    var secretAccessKey: String
}

struct TokenChange: Encodable {
    struct Laggard: Encodable {
        var node: String
        var reason: String
    }

    var version: UInt64
    /// The nodes that may still go by the table from before the change.
    var unconfirmed: [Laggard]
}

// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineFormats
import SynclinePorts
import SynclineSecrets
import SynclineServices

enum TokenOperations {
    private static let name = Field("name", .principal)
        .means("The principal's name, with 1 to 32 of `a-z`, `0-9`, `.`, `_` and `-`.")
    private static let grants = Field("GRANT grant", json: "grants", FieldType.grant.repeated(1...Principal.maxGrants))
        .optional.means("The grants. Each is `all`, or verbs with a service and a name: `read,write queue:orders.*`.")
    private static let ttl = Field("TTL ms", .number(1...(1 << 42))).optional
        .means("The time after which the token expires. Without it, the token never expires.")
    private static let secret = Field("SECRET s", .secret).optional
        .means("A random secret of at least 32 characters that becomes the token. Without it, the node makes one.")
    private static let operations = Field("OPS n", json: "rate_ops", .number(0...1_000_000_000)).optional
        .means("The limit that takes the place of the setting `rate-ops`, or 0 for no limit.")
    private static let bytes = Field("BYTES n", json: "rate_bytes", .number(0...(1 << 40))).optional
        .means("The limit that takes the place of the setting `rate-bytes`, or 0 for no limit.")
    private static let connections = Field("CONNECTIONS n", json: "max_connections", .number(0...1_000_000)).optional
        .means("The number of RESP connections, HTTP waits and streams that each node allows, or 0 for no limit.")
    private static let id = Field("ID id", .text(1...8)).optional
        .means("The id of the only token to revoke. The principal then stays.")
    private static let version = Member.named(
        "version",
        UInt64.view,
        "The version that nodes show as `access_version`."
    )

    static let all: [TokenDefinition] = [
        TokenDefinition("createToken", "Makes a token, and its principal if that does not exist.")
            .note("The token is shown only this once. A principal may have two, so that one can replace the other.")
            .command("TOKEN.CREATE", "write admin").route(.post, "/v1/tokens", status: 201)
            .takes([name, grants, ttl, secret, operations, bytes, connections], create)
            .answers(.record(issued, named: "IssuedToken")) { result in
                guard case .create(let name, let record, _, _, _) = result.request.command else { return nil }
                return result.version.map { (name, record, result.request.token, $0) }
            },
        TokenDefinition(
            "listTokens",
            "Lists the principals with their grants, their limits and the ids of their tokens."
        )
        .command("TOKEN.LIST", "readonly admin").route(.get, "/v1/tokens")
        .takes([]) { _ in TokenRequest() }
        .answers(.pair(version, .named("principals", Principal.view.list))) {
            if case .table(let table?) = $0.answer { (table.version, table.principals) } else { nil }
        },
        TokenDefinition(
            "updatePrincipal",
            "Replaces the grants or limits that are given and returns the table's version."
        )
        .note("The principal's connections are closed, and its tokens stay valid.")
        .command("TOKEN.UPDATE", "write admin").route(.patch, "/v1/tokens/{name}")
        .takes([name, grants, operations, bytes, connections]) {
            try TokenRequest(command: .update(name: $0[name], grants: $0[grants], limits($0)))
        }
        .answers(.single(version), \.version),
        TokenDefinition("revokeToken", "Removes a principal, or one of its tokens, and returns the table's version.")
            .command("TOKEN.REVOKE", "write admin").route(.delete, "/v1/tokens/{name}")
            .takes([name, id]) { try TokenRequest(command: .revoke(name: $0[name], id: $0[id])) }
            .answers(.single(version), \.version),
    ]

    private static let issued: [Member<(String, TokenRecord, Secret?, UInt64)>] = [
        Member("name", \.0), Member("id", \.1.id),
        Member("token", { $0.2?.revealed }, "The token, or null if the request gave the secret."),
        Member("expires_at", \.1.expiresAt), version.of { $0.3 },
    ]

    private static func limits(_ given: Arguments) throws -> Principal.Limits {
        try Principal.Limits(operations: given[operations], bytes: given[bytes], connections: given[connections])
    }

    private static func create(_ given: Arguments) throws -> TokenRequest {
        let chosen = try given[secret]
        let token = chosen ?? randomToken()
        let now = UInt64(clamping: WallClock.milliseconds)
        let digest = Cryptography.sha256(Array(token.revealed.utf8))
        let record = try TokenRecord(digest: digest, expiresAt: given[ttl].map { now + $0 })
        let command = try AccessCommand.create(
            name: given[name],
            record,
            grants: given[grants],
            limits(given),
            now: now
        )
        return TokenRequest(command: command, token: chosen == nil ? token : nil)
    }

    /// The prefix lets scanners find a token that has leaked, and the alphabet needs no escaping in a URL.
    private static func randomToken() -> Secret {
        let text = Base64.encode(Cryptography.randomBytes(32)).replacing("+", with: "-").replacing("/", with: "_")
        return Secret("syn_" + text.prefix(43))
    }
}

extension Principal: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "Principal")
    private static let members: [Member<Self>] = [
        Member("name", \.name), Member("grants", \.grants),
        Member("rate_ops", \.limits.operations, "The limit of operations, or null where the node's setting applies."),
        Member("rate_bytes", \.limits.bytes), Member("max_connections", \.limits.connections),
        Member("tokens", \.tokens),
    ]
}

extension TokenRecord: ReplyFormatted {
    static let view = ReplyFormat<Self>.record([Member("id", \.id), Member("expires_at", \.expiresAt)])
}

extension Grant: ReplyFormatted { static let view: ReplyFormat<Self> = String.view.of(\.description) }

extension FieldType<String> {
    fileprivate static let principal: Self = text(1...32).map { name, field in
        if Principal.isName(name.utf8) { return name }
        throw BadRequest.notAllowed(field, reason: "it may contain only a-z, 0-9, '.', '_' and '-'")
    }
}

extension FieldType<Grant> {
    fileprivate static let grant: Self = FieldType<String>.text(1...Grant.maxBytes).map { text, field in
        do throws(Grant.Mistake) { return try Grant(text) } catch {
            throw BadRequest.notAllowed(field, reason: error.reason)
        }
    }
}

extension FieldType<Secret> {
    fileprivate static let secret: Self = FieldType<String>.text().map { text, field in
        guard let flaw = TokenRules.flaw(ofToken: Secret(text)) else { return Secret(text) }
        throw BadRequest.notAllowed(field, reason: flaw)
    }
}

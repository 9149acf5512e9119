// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineAccessCore
import SynclineCommandSupport
import SynclineSecrets

struct TokenTool: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token",
        abstract: "Make, list and revoke the tokens that clients log in with.",
        discussion: "All but whoami and sqs need the admin token, or a token with the grant 'all'.",
        subcommands: [Create.self, List.self, Update.self, Revoke.self, Whoami.self, SQS.self]
    )

    struct Create: TokenSubcommand {
        static let configuration = CommandConfiguration(
            abstract: "Make a token, and its principal if that does not exist.",
            discussion: "Standard output has only the token, which cannot be shown again. A principal may have two "
                + "tokens, so that one can replace the other; the second needs no --grant."
        )

        @OptionGroup var principal: PrincipalArgument
        @OptionGroup var rights: RightsOptions

        @Option(help: .time("The time until the token expires, for example 12h or 90d."))
        var ttl = TimeSpan(nil)

        @Option(help: ArgumentHelp("The file with the random secret to use as the token.", valueName: "path"))
        var secretFile: String?

        @OptionGroup var http: HTTPOptions
        @OptionGroup var connection: ConnectionOptions

        func validate() throws { if ttl.duration == .zero { throw ValidationError("--ttl must be longer than 0") } }

        func run(at node: TokenRequests) async throws {
            var body = rights.body
            body.name = principal.name
            body.ttlMs = ttl.duration.map { Int($0 / .milliseconds(1)) }
            if let secretFile {
                // The path is not shown, because it may be the secret itself.
                guard let lines = try? SecretFile(path: secretFile).read().lines, lines.count == 1 else {
                    throw ExitStatus.failure.reporting("--secret-file must name a readable file with one line of text")
                }
                body.secret = lines[0].revealed
            }
            let issued: IssuedToken = try await node.ask("POST", "/v1/tokens", body)
            guard connection.output == .table else { return connection.report("", issued) }
            if let token = issued.token { Console.out(token) }
            let end = issued.expiresAt.map { "expires at \(dateText($0))" } ?? "never expires"
            Console.note("Token \(issued.id) of \(issued.name) \(end).")
        }
    }

    struct List: TokenSubcommand {
        static let configuration = CommandConfiguration(
            abstract: "List the principals with their limits, their grants and the ids of their tokens."
        )

        @OptionGroup var http: HTTPOptions
        @OptionGroup var connection: ConnectionOptions

        func run(at node: TokenRequests) async throws {
            let list: PrincipalsView = try await node.ask("GET", "/v1/tokens")
            let headers = ["PRINCIPAL", "TOKEN", "EXPIRES", "OPS", "BYTES", "CONNECTIONS", "GRANTS"]
            connection.report(TextTable.render(headers, list.principals.flatMap(\.rows)), list.principals)
        }
    }

    struct Update: TokenSubcommand {
        static let configuration = CommandConfiguration(
            abstract: "Replace a principal's grants, or some of its limits.",
            discussion: "Its connections are closed, and its tokens stay valid. " + TokenRequests.discussion
        )

        @OptionGroup var principal: PrincipalArgument
        @OptionGroup var rights: RightsOptions
        @OptionGroup var http: HTTPOptions
        @OptionGroup var connection: ConnectionOptions

        func validate() throws {
            if rights.body == TokenBody() { throw ValidationError("name what is to change, with --grant or a limit") }
        }

        func run(at node: TokenRequests) async throws {
            report("\(principal.name) was updated", try await node.change("PATCH", principal.name, body: rights.body))
        }
    }

    struct Revoke: TokenSubcommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove a principal with all of its tokens, or one token.",
            discussion: TokenRequests.discussion
        )

        @OptionGroup var principal: PrincipalArgument

        @Option(help: "The id of the only token to revoke. The principal is then kept.")
        var id: String?

        @OptionGroup var http: HTTPOptions
        @OptionGroup var connection: ConnectionOptions

        func validate() throws {
            guard let id, id.count != 8 || !id.allSatisfy("0123456789abcdef".contains) else { return }
            throw ValidationError("--id must be eight hexadecimal digits, as syncline token list shows them")
        }

        func run(at node: TokenRequests) async throws {
            let change = try await node.change("DELETE", principal.name, query: id.map { "?id=\($0)" } ?? "")
            report((id.map { "token \($0) of " } ?? "") + "\(principal.name) was revoked", change)
        }
    }

    struct SQS: TokenSubcommand {
        static let configuration = CommandConfiguration(
            commandName: "sqs",
            abstract: "Print the AWS credentials with which an SQS client acts as your token.",
            discussion: "They have the token's grants and end with it. Use them with: export $(syncline token sqs)"
        )

        @OptionGroup var http: HTTPOptions
        @OptionGroup var connection: ConnectionOptions

        func run(at node: TokenRequests) async throws {
            let pair: SQSCredentials = try await node.ask(
                "GET",
                "/v1/whoami/sqs",
                remedy: "see docs/SQS.md for what the nodes need"
            )
            connection.report(
                "AWS_ACCESS_KEY_ID=\(pair.accessKeyId)\nAWS_SECRET_ACCESS_KEY=\(pair.secretAccessKey)",
                pair
            )
        }
    }

    struct Whoami: TokenSubcommand {
        static let configuration = CommandConfiguration(abstract: "Show the principal and the grants of your token.")

        @OptionGroup var http: HTTPOptions
        @OptionGroup var connection: ConnectionOptions

        func run(at node: TokenRequests) {
            let row = [node.caller.name, node.caller.grants.joined(separator: "; ")]
            connection.report(TextTable.render(["PRINCIPAL", "GRANTS"], [row]), node.caller)
        }
    }
}

struct PrincipalArgument: ParsableArguments {
    @Argument(help: "The name of the principal: the program or person that holds the token.")
    var name: String

    func validate() throws {
        if Principal.isName(name.utf8) { return }
        throw ValidationError("a principal's name has 1 to 32 of a-z, 0-9, '.', '_' and '-'")
    }
}

struct RightsOptions: ParsableArguments {
    @Option(help: "A grant, for example 'read,write queue:orders.*' or 'all'. Repeat it for each grant.")
    var grant: [String] = []

    @Option(help: .number("The limit of operations a second at each node. With 0 there is no limit."))
    var rateOps: UInt64?

    @Option(help: .number("The limit of bytes a second at each node. With 0 there is no limit."))
    var rateBytes: UInt64?

    @Option(help: .number("The limit of connections to each node. With 0 there is no limit."))
    var maxConnections: UInt64?

    func validate() throws {
        for text in grant {
            do throws(Grant.Mistake) { _ = try Grant(text) } catch {
                throw ValidationError("--grant '\(text)' is not valid: \(error.reason)")
            }
        }
    }

    var body: TokenBody {
        let grants = grant.isEmpty ? nil : grant
        return TokenBody(grants: grants, rateOps: rateOps, rateBytes: rateBytes, maxConnections: maxConnections)
    }
}

// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
package import SynclineClient
import SynclineSecrets
import SynclineSettings

/// The options that say how a command is let in. The token itself has no flag, because `ps` shows flags.
struct AccessOptions: ParsableArguments {
    @Flag(help: "Whether to use TLS. --tls-ca, SYNCLINE_TLS=required and a rediss:// or https:// address imply it.")
    var tls = false

    @Option(
        name: .customLong("tls-ca"),
        help: ArgumentHelp(
            "The PEM file with the authorities to trust. The default is SYNCLINE_TLS_CA, or else the system's "
                + "authorities.",
            valueName: "path"
        )
    )
    var authorities: String?

    @Option(
        help: ArgumentHelp(
            "The file whose first line is the token to log in with. The default is SYNCLINE_AUTH_TOKEN, or else "
                + "SYNCLINE_AUTH_TOKEN_FILE.",
            valueName: "path"
        )
    )
    var authTokenFile: String?

    /// If one of the addresses asks for TLS, all of them get it.
    func access(to addresses: [Endpoint], environment: [String: String]) throws -> Access {
        let node = LocalNode(environment: environment)
        let isAsked = tls || authorities != nil || addresses.contains { $0.access?.tls != nil }
        var trust = (authorities ?? node.tlsAuthorities).map(ClientTLS.authorities(file:)) ?? .systemRoots
        trust.addsSystemRoots = authorities == nil && node.hasServerCertificate
        let isSecure = try isAsked || Self.isOn(node.tls)
        let token = token(environment.filter { !$0.value.isEmpty })
        if token != nil, !isSecure, node.isUncertain {
            throw ValidationError(
                "The file in SYNCLINE_CONFIG cannot be read, so the token was not sent; set SYNCLINE_TLS."
            )
        }
        return Access(tls: isSecure ? trust : nil, token: token)
    }

    /// Nodes read the same variable, so their words count as well as those for yes and no.
    private static func isOn(_ word: String) throws -> Bool {
        switch word.lowercased().filter({ !$0.isWhitespace }) {
        case "required", "optional", "true", "yes", "on", "1": true
        case "off", "false", "no", "0": false
        default: throw ValidationError("SYNCLINE_TLS: '\(word)' is not understood; write required or off")
        }
    }

    /// A file is read for each connection, so a command that runs for long follows a rotation.
    private func token(_ environment: [String: String]) -> SynclineClient.TokenSource? {
        if authTokenFile == nil, let text = environment["SYNCLINE_AUTH_TOKEN"] {
            return { try Self.first(Secret(text).filledLines, of: "SYNCLINE_AUTH_TOKEN") }
        }
        guard let path = authTokenFile ?? environment["SYNCLINE_AUTH_TOKEN_FILE"] else { return nil }
        // The path is not shown, because it may be the token itself, given in the wrong place.
        let origin = "the file that \(authTokenFile == nil ? "SYNCLINE_AUTH_TOKEN_FILE" : "--auth-token-file") names"
        return { try Self.first(try? SecretFile(path: path).read().lines, of: origin) }
    }

    private static func first(_ lines: [Secret]?, of origin: String) throws -> String {
        if let line = lines?.first { return line.revealed }
        let fault = lines == nil ? "cannot be read as text" : "holds no token"
        throw SynclineError(code: .unauthenticated, message: "\(origin) \(fault)")
    }
}

extension [Endpoint] {
    /// Parses an address that these nodes gave for a member of their cluster, which gets the same TLS and token.
    package func member(at address: String?) -> Endpoint? { address.flatMap { Endpoint($0) }?.with(first?.access) }

    /// Returns the addresses that may lead to a member: its own, and then these, among which may be a balancer.
    package func ways(to address: String?) -> [Endpoint] {
        member(at: address).map { own in [own] + filter { $0 != own } } ?? self
    }
}

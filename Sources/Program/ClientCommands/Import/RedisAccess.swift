// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import SynclineClient

/// Logs in at the servers of a Redis.
struct RedisAccess: CopySide {
    let name = "the Redis"
    let options: RedisOptions
    let url: RedisURL

    init(options: RedisOptions) throws {
        self.options = options
        url = try RedisURL(options.url)
    }

    var endpoint: Endpoint { url.endpoint }
    var masterName: String? { options.redisMaster }

    func info(of endpoint: Endpoint) async throws -> RedisInfo { try await connect(to: endpoint, attempt: 0).info() }

    /// Connects to the URL's server, or to one that it has named.
    func connect(to endpoint: Endpoint, attempt _: Int) async throws -> ImportLink {
        let ownTrust = (options.redisCa ?? url.authoritiesFile).map { Access(tls: .authorities(file: $0)) }
        let link = try await ImportLink(to: endpoint.with(ownTrust ?? (url.usesTLS ? Access(tls: .systemRoots) : nil)))
        var denial: ImportRefusal?
        for login in logins {
            do {
                try await link.logIn(with: login)
                return link
            } catch let refusal as ImportRefusal {
                denial = refusal
            }
        }
        guard let denial else { return link }
        // Often only one of a Sentinel and its master has a password. A server without any answers ERR.
        guard let info = try? await link.info("server"), info.isSentinel || denial.code == "ERR" else { throw denial }
        return link
    }

    /// The arguments of AUTH to try. There may be two passwords, since a Sentinel can have its own.
    private var logins: [[String]] {
        let user = [options.redisUser ?? url.user].compactMap { $0 }
        let passwords = [url.password, ProcessInfo.processInfo.environment["REDISCLI_AUTH"]].compactMap { $0 }
        guard passwords.isEmpty else { return passwords.map { user + [$0] } }
        // A single word before the @ is a password to redis-cli, and a user without one to others.
        return user.isEmpty ? [] : [user, user + [""]]
    }
}

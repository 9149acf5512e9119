// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineFormats

/// The URL of a Redis, as applications have it in their settings.
struct RedisURL {
    let endpoint: Endpoint
    let usesTLS: Bool
    let database: Int?
    let user: String?
    let password: String?
    let authoritiesFile: String?

    /// No error repeats the text, because any part of a mistyped URL may be its password.
    init(_ text: String) throws {
        // Passwords are often not escaped. So the last @ ends one, and only `?name=` begins a query.
        let form = #/(?i)(?:redis|valkey)(?<tls>s?)://(?<rest>.*?)(?:\?(?<query>[\w.-]+=.*)?)?/#
        let place = #/(?:(?<login>.*)@)?(?<host>\[.+\]|[^:/?,]+)(?<port>:\d+)?(?:/(?<path>[^/]+))?/?/#
        guard let url = text.wholeMatch(of: form), let parts = url.rest.wholeMatch(of: place),
            let endpoint = Endpoint("\(parts.host)\(parts.port ?? ":6379")")
        else { throw ValidationError("the URL is not like redis://host:6379 or rediss://user:password@host:6379/0") }
        let pairs = (url.query ?? "").split(separator: "&").map { Self.halves(of: $0, around: "=") }
        let query = Dictionary(pairs) { first, _ in first }.compactMapValues { $0 }
        let login = Self.halves(of: parts.login ?? "", around: ":")
        self.endpoint = endpoint
        usesTLS = !url.tls.isEmpty || ["true", "1"].contains((query["ssl"] ?? query["tls"])?.lowercased())
        user = login.first ?? query["username"]
        password = login.second ?? query["password"]
        authoritiesFile = query["ssl_ca_certs"]
        database = try (query["db"] ?? query["database"] ?? parts.path.map(String.init)).map { text in
            guard let number = Int(text), number >= 0 else {
                throw ValidationError("the URL's database is not a number, as in redis://host:6379/2")
            }
            return number
        }
    }

    /// Returns them decoded, with nil for an empty one.
    private static func halves(of text: Substring, around mark: Character) -> (first: String?, second: String?) {
        func decoded(_ part: Substring) -> String? { part.isEmpty ? nil : PercentEncoding.decode(part) ?? String(part) }
        let first = text.prefix { $0 != mark }
        return (decoded(first), decoded(text[first.endIndex...].dropFirst()))
    }
}

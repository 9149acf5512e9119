// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
import FoundationEssentials
public import SynclineClient
import SynclineSettings

/// A length of time on the command line: `500ms`, `30s`, `5m`, `2h`, `7d`, a bare number of seconds, or `forever`.
package struct TimeSpan: ExpressibleByArgument, Equatable, Sendable {
    /// nil: forever.
    package let duration: Duration?

    package init(_ duration: Duration?) { self.duration = duration }

    package init?(argument: String) {
        if argument == "forever" {
            self.init(nil)
            return
        }
        let digits = argument.prefix { $0.isASCII && $0.isNumber }
        let units: [Substring: Int64] = ["ms": 1, "": 1_000, "s": 1_000, "m": 60_000, "h": 3_600_000, "d": 86_400_000]
        guard let number = Int64(digits), let unit = units[argument.dropFirst(digits.count)] else { return nil }
        let (milliseconds, overflow) = number.multipliedReportingOverflow(by: unit)
        // Far beyond any sensible wait, and safe to add to any clock.
        guard !overflow, milliseconds <= 1_000 * 86_400_000 else { return nil }
        self.init(.milliseconds(milliseconds))
    }

    package var defaultValueDescription: String { text }

    package var text: String {
        guard let duration else { return "forever" }
        let milliseconds = duration.wholeMilliseconds
        return milliseconds % 1000 == 0 ? "\(milliseconds / 1000)s" : "\(milliseconds)ms"
    }

    package var wait: LockWait {
        switch duration {
        case nil: .forever
        case .some(.zero): .none
        case .some(let duration): .upTo(duration)
        }
    }
}

extension ArgumentHelp {
    package static func time(_ text: String) -> ArgumentHelp { ArgumentHelp(text, valueName: "time") }

    package static func number(_ text: String) -> ArgumentHelp { ArgumentHelp(text, valueName: "n") }
}

extension ParsableArguments {
    /// Refuses the value of an option if it was given and lies outside `range`.
    package func check(_ option: String, _ value: Int?, in range: ClosedRange<Int>) throws {
        guard let value, !range.contains(value) else { return }
        let (lowest, highest) = (range.lowerBound, range.upperBound)
        let bounds = highest == .max ? "at least \(lowest)" : "between \(lowest) and \(highest)"
        throw ValidationError("\(option) must be \(bounds)")
    }
}

extension LockMode: ExpressibleByArgument {}

extension Cache.Durability: ExpressibleByArgument {}

extension Endpoint: ExpressibleByArgument {
    /// An address may also be a URL, but one without a password, because `ps` shows arguments. The path of a
    /// Redis URL names the database.
    public init?(argument: String) {
        guard !argument.contains("@") else { return nil }
        guard let mark = argument.firstRange(of: "://") else {
            self.init(argument)
            return
        }
        let scheme = argument[..<mark.lowerBound].lowercased()
        let ports = ["redis": Self.defaultPort, "rediss": Self.defaultPort, "http": 80, "https": 443]
        let rest: Substring = argument[mark.upperBound...]
        let address: Substring = rest.prefix { $0 != "/" }
        let path: Substring = rest[address.endIndex...].dropFirst()
        guard path.isEmpty || (scheme.hasPrefix("redis") && Int(path) != nil) else { return nil }
        let hasPort = address.contains(":") && !address.hasSuffix("]")
        guard let port = ports[scheme], let plain = Endpoint(hasPort ? "\(address)" : "\(address):\(port)") else {
            return nil
        }
        self = plain.with(["rediss", "https"].contains(scheme) ? Access(tls: .systemRoots) : nil)
        self.database = Int(path)
    }

    fileprivate static func parse(_ text: String, variable: String, form: String) throws -> Endpoint {
        if let endpoint = Endpoint(argument: text) { return endpoint }
        guard !text.contains("@") else {
            throw ValidationError("\(variable): an address takes no password; set SYNCLINE_AUTH_TOKEN instead")
        }
        throw ValidationError("\(variable): '\(text)' is not an address; write \(form)")
    }
}

package enum OutputFormat: String, ExpressibleByArgument, CaseIterable {
    case table
    case json
}

/// What every command that talks to a cluster takes.
package struct ConnectionOptions: ParsableArguments {
    @Option(
        name: .customLong("endpoint"),
        help: ArgumentHelp(
            "A node to connect to. Name several to survive the loss of one. The default is the comma-separated list "
                + "in SYNCLINE_ENDPOINTS, or the local node (SYNCLINE_HOST, SYNCLINE_CLIENT_PORT; 127.0.0.1:7700). "
                + "A URL may not contain a password, which belongs in SYNCLINE_AUTH_TOKEN.",
            valueName: "host:port"
        )
    )
    package var given: [Endpoint] = []

    @Option(help: "The format of the results.")
    package var output: OutputFormat = .table

    @OptionGroup var security: AccessOptions

    package init() {}

    /// Flags, else the environment, else this machine's node.
    package func endpoints(environment: [String: String] = ProcessInfo.processInfo.environment) throws -> [Endpoint] {
        let node = LocalNode(environment: environment)
        let endpoints = try named(environment) ?? [Endpoint(host: node.host, port: node.clientPort)]
        let access = try security.access(to: endpoints, environment: environment)
        return endpoints.map { $0.with(access) }
    }

    /// Leaves out the nodes that do not serve this. If none does, all are kept, so that their refusal is shown.
    /// Callers connect by themselves and select no database, so a named one is refused unless they use no keys.
    package func endpoints(serving service: Service, usesKeys: Bool = true) async throws -> [Endpoint] {
        if service == .cache, usesKeys, try database() != 0 {
            throw ValidationError("this command works only in database 0; remove SYNCLINE_DB or the URL's path")
        }
        let all = try endpoints()
        var serving: [Endpoint] = []
        for endpoint in all where all.count > 1 {
            if await endpoint.probe(for: service, timeout: .seconds(2))?.code != .notServed { serving.append(endpoint) }
        }
        return serving.isEmpty ? all : serving
    }

    /// The database in the endpoints' URLs, else the one in the environment, else 0.
    package func database(environment: [String: String] = ProcessInfo.processInfo.environment) throws -> Int {
        let range = SynclineClient.Configuration.databases
        let paths: [Int] = try named(environment)?.compactMap(\.database) ?? []
        guard Set(paths).count <= 1 else { throw ValidationError("the endpoints' URLs name different databases") }
        try check("the database in an endpoint's URL", paths.first, in: range)
        if let number = paths.first { return number }
        guard let text = environment["SYNCLINE_DB"], !text.isEmpty else { return 0 }
        guard let number = Int(text) else { throw ValidationError("SYNCLINE_DB: '\(text)' is not a number") }
        try check("SYNCLINE_DB", number, in: range)
        return number
    }

    /// Nil when nothing says which nodes are meant.
    fileprivate func named(_ environment: [String: String]) throws -> [Endpoint]? {
        if !given.isEmpty { return given }
        guard let text = environment["SYNCLINE_ENDPOINTS"], !text.isEmpty else { return nil }
        return try text.split(separator: ",").map { part in
            try Endpoint.parse(
                part.filter { !$0.isWhitespace },
                variable: "SYNCLINE_ENDPOINTS",
                form: "host:port,host:port"
            )
        }
    }

    /// Only a command that runs for long needs to follow the members. The others ask the nodes that were named.
    package func client(
        requestTimeout: Duration = .seconds(10),
        followsNodes: Bool = false,
        database: Int = 0
    ) throws -> SynclineClient {
        var configuration = SynclineClient.Configuration()
        (configuration.requestTimeout, configuration.followsNodes) = (requestTimeout, followsNodes)
        configuration.database = database
        // Somebody sits and waits for the answer.
        configuration.refusalTimeout = .seconds(1)
        return SynclineClient(endpoints: try endpoints(), configuration: configuration)
    }
}

/// For commands that ask a node over HTTP.
package struct HTTPOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The HTTP address to use. The default is SYNCLINE_HTTP, or else each endpoint with its port + 1, or else "
                + "the local node (SYNCLINE_HOST, SYNCLINE_HTTP_PORT; 127.0.0.1:7701).",
            valueName: "host:port"
        )
    )
    var http: [Endpoint] = []

    package init() {}

    package func addresses(
        _ connection: ConnectionOptions,
        environment: [String: String] = ProcessInfo.processInfo.environment
    ) throws -> [Endpoint] {
        let addresses = try named(connection, environment)
        // A rediss:// endpoint speaks for the HTTP port too, or the token would travel in the clear there.
        let all = addresses + ((try? connection.named(environment)) ?? [])
        let access = try connection.security.access(to: all, environment: environment)
        if access.hasToken, access.tls == nil { _ = try connection.named(environment) }
        return addresses.map { $0.with(access) }
    }

    private func named(_ connection: ConnectionOptions, _ environment: [String: String]) throws -> [Endpoint] {
        if !http.isEmpty { return http }
        if let text = environment["SYNCLINE_HTTP"], !text.isEmpty {
            return [try Endpoint.parse(text, variable: "SYNCLINE_HTTP", form: "host:port")]
        }
        guard let named = try connection.named(environment) else {
            let node = LocalNode(environment: environment)
            return [Endpoint(host: node.host, port: node.httpPort)]
        }
        return named.map { Endpoint(host: $0.host, port: min($0.port + 1, 65535)) }
    }
}

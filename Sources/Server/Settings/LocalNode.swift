// SPDX-License-Identifier: Apache-2.0

/// The address of this machine's node, as far as the environment and the settings file that it names state it: for
/// commands that are told no address.
package struct LocalNode: Sendable, Equatable {
    /// A host that can be connected to.
    package let host: String
    package let clientPort: Int
    package let httpPort: Int
    /// The text of the setting `tls`, or what a certificate or an authority implies for it.
    package let tls: String
    package let tlsAuthorities: String?
    /// Whether clients may get a certificate that is not from `tls-ca`.
    package let hasServerCertificate: Bool
    /// Whether the settings file is unusable, so that it may ask for TLS without anybody knowing.
    package let isUncertain: Bool

    /// What cannot be used counts as not there: it is the node's to complain about. Kubernetes also sets some of these
    /// variables, to the addresses of services and in the containers of clients too.
    package init(environment: [String: String]) {
        let read = try? SettingsFile.load(flags: [], environment: environment)?.entries() ?? []
        let entries = read ?? []
        func value<Value>(_ key: String, _ read: (String) -> Value?) -> Value? {
            guard let definition = SettingDefinition.all.first(where: { $0.key == key }) else { return nil }
            return environment[definition.environmentName].flatMap(read)
                ?? entries.first { $0.key == key }.flatMap { read($0.value) }
        }
        func text(_ key: String) -> String? { value(key) { $0.isEmpty ? nil : $0 } }
        func port(_ text: String) -> Int? { Int(text).flatMap { (1...65_535).contains($0) ? $0 : nil } }
        let defaults = Settings()
        let listening = text("host") ?? defaults.host
        let address = ["0.0.0.0": "127.0.0.1", "::": "::1"][listening] ?? listening
        // Of two certificates, a client gets the one that `tls-ca` has signed by asking for this name.
        let (hasOwn, hasServer) = (text("tls-cert") != nil, text("tls-server-cert") != nil)
        host = hasOwn && hasServer && ["127.0.0.1", "::1"].contains(address) ? "localhost" : address
        clientPort = value("client-port", port) ?? defaults.clientPort
        httpPort = value("http-port", port) ?? defaults.httpPort
        tlsAuthorities = text("tls-ca")
        hasServerCertificate = hasServer
        tls = text("tls") ?? (text("tls-ca") == nil && !hasOwn && !hasServer ? "off" : "required")
        isUncertain = read == nil && text("tls") == nil
    }

    package func isHere(_ other: String) -> Bool { other == host || Loopback.contains(other) }
}

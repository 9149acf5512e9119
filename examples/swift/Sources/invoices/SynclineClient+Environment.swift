// SPDX-License-Identifier: Apache-2.0
import Foundation
import SynclineClient

struct InvalidEndpoint: Error, CustomStringConvertible {
    let text: String

    var description: String { "'\(text)' in SYNCLINE_ENDPOINTS is not an address such as 127.0.0.1:7700." }
}

extension SynclineClient {
    /// Reads the variables of the file `client.env`, which `syncline init` writes.
    convenience init(environment: [String: String]) throws {
        // The client moves to another of these nodes when one fails.
        let addresses = environment["SYNCLINE_ENDPOINTS"] ?? "127.0.0.1:7700,127.0.0.1:7710,127.0.0.1:7720"
        let endpoints = try addresses.components(separatedBy: ",").map { text in
            guard let endpoint = Endpoint(text) else { throw InvalidEndpoint(text: text) }
            return endpoint
        }
        var configuration = Configuration()
        configuration.tls = environment["SYNCLINE_TLS_CA"].map { .authorities(file: $0) }
        if let path = environment["SYNCLINE_AUTH_TOKEN_FILE"] {
            // The file is read for each connection, so the token can be rotated without a restart.
            configuration.token = {
                let lines = try String(contentsOfFile: path, encoding: .utf8).split(whereSeparator: \.isNewline)
                return String(lines.first { !$0.hasPrefix("#") } ?? "")
            }
        }
        self.init(endpoints: endpoints, configuration: configuration)
    }
}

// SPDX-License-Identifier: Apache-2.0
import Foundation
import Logging
import SynclineSecrets
import SynclineTLS
import SynclineTelemetry
import SynclineTestSupport

/// One certificate names both `a` and `b`, and TLS is required.
func testIdentity() throws -> TLSIdentity {
    let folder = try TemporaryDirectory()
    defer { withExtendedLifetime(folder) {} }
    func file(_ name: String, _ text: String) throws -> String {
        try Data(text.utf8).write(to: URL(filePath: "\(folder.path)/\(name)"))
        return "\(folder.path)/\(name)"
    }
    let authority = try Credentials.authority(name: "test", days: 1)
    let own = try authority.issue(node: "a", hosts: ["b"], days: 1)
    let files = try TLSFiles(
        node: "a",
        own: (file("certificate", own.certificate), file("key", own.key.revealed)),
        server: nil,
        authorities: file("authorities", authority.certificate),
        peerNames: .exact,
        hasPeers: true
    )
    let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    return try TLSIdentity(files, isRequired: true, metrics: SynclineMetrics().tls, logger: logger, audit: logger)
}

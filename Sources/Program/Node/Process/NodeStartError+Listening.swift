// SPDX-License-Identifier: Apache-2.0
import Glibc
import NIOCore
import SynclinePorts
import SynclineSettings
import SynclineTLS

extension NodeStartError {
    /// Runs `body`; a failed bind is told with the setting it came from.
    static func naming(_ setting: String, _ host: String, _ port: Int, _ body: () async throws -> Void) async throws {
        do {
            try await body()
        } catch let error where error is IOError || error is SocketAddressError.UnknownHost {
            let remedy =
                (error as? IOError)?.errnoCode == EADDRINUSE
                ? "Stop what uses the port (ss -ltnp), or choose another with --\(setting)."
                : "Check that the address is one of this machine, and that this user may open the port."
            throw NodeStartError(
                description: "\(setting): the node cannot listen on \(host):\(port): \(error.inWords). \(remedy)"
            )
        }
    }
}

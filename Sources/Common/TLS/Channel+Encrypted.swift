// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOSSL

extension Channel {
    /// Whether an accepted connection uses TLS. Ask on its loop.
    package var isEncrypted: Bool { (try? pipeline.syncOperations.handler(type: NIOSSLServerHandler.self)) != nil }
}

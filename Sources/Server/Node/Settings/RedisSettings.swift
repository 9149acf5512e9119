// SPDX-License-Identifier: Apache-2.0
package import BackingStore
import Primitives

/// The settings for Redis as the cache's backing store.
package struct RedisSettings: Sendable {
    let values: SettingsResolution

    package var isBackingStore: Bool { values.text("memory") == "redis" }
    var url: String? { values.text("redis-url") }
    var password: String? { values.text("redis-password") }

    /// This is nil if Redis is not the backing store, or if the URL is not valid (see `SettingsContradictions`).
    package var address: RedisAddress? {
        guard isBackingStore, var address = url.flatMap({ try? RedisAddress($0) }) else { return nil }
        address.password = password ?? address.password
        return address
    }

    package var configuration: RedisConfiguration {
        let timeout = values.interval("redis-timeout-ms")
        var configuration = RedisConfiguration(seed: .random(in: .min ... .max))
        configuration.connectTimeout = timeout
        configuration.handshakeTimeout = timeout * 2
        configuration.commandTimeout = timeout
        configuration.tls.authorityFile = values.text("redis-tls-ca")
        configuration.tls.certificateFile = values.text("redis-tls-cert")
        configuration.tls.keyFile = values.text("redis-tls-key")
        configuration.tls.verifiesServer = values.boolean("redis-tls-verify")
        return configuration
    }
}

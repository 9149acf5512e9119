// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclineEngine
import SynclineSecrets
import SynclineSettings

extension NodeContext {
    /// Makes the cipher and follows its keys, if the settings ask for that.
    func attachCipher(_ settings: Settings, cluster: [UInt8]) throws {
        guard let keys = settings.cacheKeys else { return }
        guard let prefixes = settings.cacheSealed.flatMap(EncryptedPrefixes.init) else {
            return log.notice("no value is sealed, because cache-keys is set without cache-sealed")
        }
        let cipher = ValueCipher(prefixes, try KeyRing(keys.value), cluster: cluster, file: keys.file)
        self.cipher = cipher
        announce(cipher)
        keys.follow(every: settings.reload, on: loops[0].loop, logger: log) { [self] text in
            do throws(KeyRing.Mistake) { cipher.ring = try KeyRing(text) } catch { return error.reason }
            announce(cipher)
            return nil
        }
    }
}

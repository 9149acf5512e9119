// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineClient
import SynclineCommandSupport
import SynclineSecrets
import SynclineStorage

/// Opens the encrypted values of a backup in memory, so that the node that receives them encrypts them anew. It does so
/// only where every node is known to encrypt.
struct BackupDecryption: Sendable {
    /// Nil if the backup is too old to name them.
    private let backupPrefixes: [String]?
    private var cipher: ValueCipher?
    private var clusterPrefixes: EncryptedPrefixes?

    init(of header: BackupHeader) { backupPrefixes = header.features?.encryptedPrefixes }

    init(of header: BackupHeader, keysFile: String, nodes: [Endpoint]) async throws {
        self.init(of: header)
        let ring = try Self.ring(in: keysFile)
        let status = try await SealingStatus.agreed(at: nodes).status
        guard status.keys.first?.hasPrefix("plain") != true else {
            throw BackupError(
                "the nodes write values unencrypted, because their cache-keys begin with a line `plain`",
                "move that line below the key first"
            )
        }
        clusterPrefixes = EncryptedPrefixes(status.prefixes.joined(separator: ","))
        cipher = EncryptedPrefixes("*").map { ValueCipher($0, ring, cluster: header.clusterID) }
    }

    private static func ring(in path: String) throws -> KeyRing {
        let remedy = "name the cache-keys of the backup's cluster"
        do {
            return try KeyRing(SecretFile(path: path).read())
        } catch let mistake as KeyRing.Mistake {
            throw BackupError("\(path) is no file of keys, because \(mistake.reason)", remedy)
        } catch {
            throw BackupError("\(path) cannot be read as text", remedy)
        }
    }

    /// Returns the value as its client wrote it.
    func value(stored: [UInt8], of key: CacheKey) throws(ImportRefusal) -> [UInt8] {
        let isCovered = backupPrefixes?.contains { key.name.starts(with: $0.utf8) } ?? true
        guard isCovered, ValueCipher.isCiphertext(stored) else { return stored }
        guard let cipher else { throw ImportRefusal(reason: "it is encrypted; name its key with --cache-keys-file") }
        guard clusterPrefixes?.covers(key.name) == true else {
            throw ImportRefusal(reason: "it would be stored unencrypted; add its prefix to the nodes' cache-sealed")
        }
        do throws(ValueCipher.Failure) {
            return try cipher.open(stored, name: key.name, place: key.bytes)
        } catch .keyMissing(let id) {
            throw ImportRefusal(reason: "it is encrypted with the key \(id), which --cache-keys-file lacks")
        } catch {
            throw ImportRefusal(reason: "its encrypted value is damaged")
        }
    }
}

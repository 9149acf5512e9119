// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePrimitives
import SynclineWire

/// A directory's past is kept in files of its own, which older programs pass over.
extension DataDirectory {
    private static let lineageFormat = ChecksummedFile(magic: "SYNCLINE", version: 1, name: "a lineage")
    private static let checksummedFile = ChecksummedFile(
        magic: "SYNCSEAL",
        version: 1,
        name: "a list of sealed prefixes"
    )

    /// A start that is missing only makes peers fall back on the count of starts, so a full disk does not stop it.
    ///
    /// - Parameter born: The present date if the directory is new.
    /// - Parameter forgets: The operator has accepted a loss, so the earlier starts are no evidence against this one.
    static func extendLineage(
        _ path: String,
        _ files: FileSystem,
        by identity: NodeIdentity,
        inventory: InventoryFile,
        born: UInt64?,
        forgets: Bool
    )
        throws(StorageError) -> Lineage
    {
        var lineage = if let born { Lineage(born: born) } else { try readLineage(path, files).lineage }
        if forgets { lineage = Lineage(born: lineage.born) }
        lineage.add(incarnation: identity.incarnation, nonce: identity.nonce)
        do throws(StorageError) {
            let revision = inventory.isKept ? identity.incarnation : 0
            try inventory.replace(.lineage, format: lineageFormat, revision: revision) { $0.put(lineage) }
        } catch {
            guard case .io(let failure) = error, failure.shortage == .space, !forgets else { throw error }
        }
        return lineage
    }

    /// The revision is the incarnation that wrote the file, if that kept an inventory.
    static func readLineage(_ path: String, _ files: FileSystem) throws(StorageError) -> (
        lineage: Lineage, revision: UInt64
    ) {
        try lineageFormat.read(path + "/lineage", files) { reader throws(DecodingError) in
            try (Lineage(decoding: &reader), reader.revision())
        } ?? (Lineage(), 0)
    }

    /// Whether the logs may lack what this node has confirmed. That outlasts a restart without the setting.
    package var hasForgotten: Bool { inventory.current.hasForgotten }

    /// The file becomes durable with the identity, which is written next.
    static func noteLoss(_ path: String, _ files: FileSystem) throws(StorageError) {
        try io { () throws(FileFailure) in
            _ = try File(path + "/forgot", O_WRONLY | O_CREAT, calls: files.calls)
            try files.remove(path + "/copy")
        }
    }

    /// A peer that was away has not met the copy, and would take it for the member when that restarts.
    package func markAsCopy() throws(StorageError) {
        try io { () throws(FileFailure) in try files.replaceFile(path + "/copy", with: []) }
    }

    package func noteFilled() throws(StorageError) {
        try io { () throws(FileFailure) in try inventory.remove(path + "/forgot") { $0.hasForgotten = false } }
    }

    /// Returns the prefixes under which the cluster is known to encrypt values.
    package func encryptedPrefixes() throws(StorageError) -> [String] {
        try Self.readPrefixes(path, files).prefixes
    }

    static func readPrefixes(_ path: String, _ files: FileSystem) throws(StorageError) -> (
        prefixes: [String], revision: UInt64
    ) {
        try checksummedFile.read(path + "/sealed", files) { reader throws(DecodingError) in
            try ([String](decoding: &reader), reader.revision())
        } ?? ([], 0)
    }

    package func store(encryptedPrefixes: [String]) throws(StorageError) {
        try inventory.replace(.sealed, format: Self.checksummedFile) { $0.put(encryptedPrefixes) }
    }

    /// The note is durable on return.
    package func note(_ rival: Rival) throws(StorageError) {
        let bytes = Rival.format.encode { $0.put(Blob(rival.clusterID), rival.member, rival.isToBeJoined) }
        try io { () throws(FileFailure) in try files.replaceFile(path + "/rival", with: bytes) }
    }
}

/// An older cluster whose nodes have the names of this directory's cluster.
package struct Rival: Equatable, Sendable {
    fileprivate static let format = ChecksummedFile(magic: "SYNCRIVA", version: 1, name: "a note of another cluster")

    package let clusterID: [UInt8]
    /// The name of the node that showed it.
    package let member: String
    /// The directory has stored nothing, so its next start empties it and joins that cluster.
    package let isToBeJoined: Bool

    package init(clusterID: [UInt8], member: String, isToBeJoined: Bool) {
        (self.clusterID, self.member, self.isToBeJoined) = (clusterID, member, isToBeJoined)
    }

    static func read(_ path: String, _ files: FileSystem) throws(StorageError) -> Rival? {
        try format.read(path + "/rival", files) { reader throws(DecodingError) in
            try Rival(
                clusterID: reader.blob(limit: Handshake.clusterIDBytes),
                member: reader.read(),
                isToBeJoined: reader.read()
            )
        }
    }
}

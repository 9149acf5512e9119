// SPDX-License-Identifier: Apache-2.0
import Glibc
import Synchronization
package import SynclinePlacementCore
import SynclinePrimitives

/// A data directory that has no identity yet. It is locked while this object lives, and keeps its ticket and its
/// promises in the file `founding`.
package final class EmptyDirectory: Sendable {
    /// A directory whose node has left may only join the same cluster again. Several such directories would otherwise
    /// found a second cluster while the first is down.
    package struct Former: Sendable, Equatable {
        package let clusterID: [UInt8]
        /// The members had these peer addresses.
        package let addresses: [String]
    }

    private static let format = ChecksummedFile(magic: "SYNCFOUN", version: 1, name: "a file of founding")

    package let former: Former?
    private let path: String
    private let files: FileSystem
    private let lock: File
    private let state: Mutex<BootstrapAcceptor>

    package var acceptor: BootstrapAcceptor { state.withLock { $0 } }

    /// Returns nil if the directory belongs to a node. With `recycles`, that of a node that has left is emptied, and
    /// so is always one that is to join its `Rival`.
    package static func open(
        path: String,
        recycles: Bool = false,
        calls: FileSystemCalls = .system
    ) throws(StorageError) -> EmptyDirectory? {
        let files = FileSystem(calls)
        let lock = try DataDirectory.lock(path, files)
        let fresh = BootstrapAcceptor(ticket: (0..<ClusterNode.ticketBytes).map { _ in .random(in: .min ... .max) })
        guard let identity = try DataDirectory.identity(at: path, calls: calls) else {
            try DataDirectory.expectNoLog(path, files)
            let stored = try format.read(path + "/founding", files, decode)
            return EmptyDirectory(path, files, lock, stored?.acceptor ?? fresh, stored?.former)
        }
        let rival = try Rival.read(path, files).flatMap { $0.isToBeJoined ? $0 : nil }
        guard rival != nil || identity.isRemoved && recycles else { return nil }
        let others =
            (try? DataDirectory.map(at: path, of: identity, calls: calls))?.nodes.filter { $0.id != identity.node }
            ?? []
        let former = Former(
            clusterID: rival?.clusterID ?? identity.clusterID,
            addresses: others.map(\.registration.peerAddress)
        )
        let directory = EmptyDirectory(path, files, lock, fresh, former)
        try directory.keepTicket()
        // The identity goes last, so that after a crash the next start begins this again.
        try io { () throws(FileFailure) in
            for name in DataDirectory.contents where name != "identity" {
                try DataDirectory.removeTree("\(path)/\(name)", files)
            }
            try files.syncDirectory(path)
            try files.removeDurably(path + "/identity")
        }
        return directory
    }

    private init(
        _ path: String,
        _ files: FileSystem,
        _ lock: consuming File,
        _ acceptor: BootstrapAcceptor,
        _ former: Former?
    ) {
        (self.path, self.files, self.former) = (path, files, former)
        self.lock = lock
        state = Mutex(acceptor)
    }

    /// The ticket must be durable before any other node hears of it.
    package func keepTicket() throws(StorageError) { try write(acceptor) }

    /// What the reply says is durable on return.
    package func receive(_ request: BootstrapRequest) throws(StorageError) -> BootstrapReply {
        try state.withLock { acceptor throws(StorageError) in
            var next = acceptor
            let reply = next.receive(request)
            if next != acceptor { try write(next) }
            acceptor = next
            return reply
        }
    }

    private func write(_ acceptor: BootstrapAcceptor) throws(StorageError) {
        let bytes = Self.format.encode { writer in
            writer.put(acceptor)
            if let former { writer.put(Blob(former.clusterID), former.addresses) }
        }
        try io { () throws(FileFailure) in try files.replaceFile(path + "/founding", with: bytes) }
    }

    private static func decode(
        _ reader: inout ByteReader
    ) throws(DecodingError) -> (acceptor: BootstrapAcceptor, former: Former?) {
        let acceptor = try BootstrapAcceptor(decoding: &reader)
        guard !reader.isAtEnd else { return (acceptor, nil) }
        return (
            acceptor, try Former(clusterID: reader.blob(limit: BootstrapPlan.clusterIDBytes), addresses: reader.read())
        )
    }
}

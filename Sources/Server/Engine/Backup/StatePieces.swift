// SPDX-License-Identifier: Apache-2.0
import Dispatch
import Synchronization
import SynclinePrimitives
import SynclineReplica

/// Encodes a state on a thread of its own, which stays one piece ahead of the reader.
final class StatePieces: Sendable {
    /// What the encoder shares. It must not keep the reader alive, whose end tells it to stop waiting.
    private final class Channel: Sendable {
        let piece = Mutex<[UInt8]?>(nil)
        let isEmpty = DispatchSemaphore(value: 0)
        let isFilled = DispatchSemaphore(value: 0)
        let isAbandoned = Atomic(false)

        func put(_ bytes: [UInt8]?) {
            guard !isAbandoned.load(ordering: .sequentiallyConsistent) else { return }
            isEmpty.wait()
            piece.withLock { $0 = bytes }
            isFilled.signal()
        }
    }

    private let channel = Channel()

    init(of job: SnapshotJob) {
        channel.isEmpty.signal()
        DispatchQueue(label: "backup-state").async { [channel] in
            ByteWriter.stream(to: ByteSink { channel.put($0) }, job.state.encode)
            channel.put(nil)
        }
    }

    deinit {
        channel.isAbandoned.store(true, ordering: .sequentiallyConsistent)
        channel.isEmpty.signal()
    }

    /// Waits for the next piece. It returns nil at the end, and must not be called again.
    func next() -> [UInt8]? {
        channel.isFilled.wait()
        defer { channel.isEmpty.signal() }
        return channel.piece.withLock { $0.take() }
    }
}

// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePrimitives
import SynclineWire

/// Makes the segment after the current one ready ahead of need, removes dead ones and syncs the inventory, all off the
/// log's path.
final class SegmentPreparer: Sendable {
    private enum Slot: Sendable {
        case empty
        case working
        case ready
        /// It was given up, but not renamed yet: making the next one now would put it in the other's place.
        case taken
        case failed(FileFailure)
    }

    private struct State: Sendable {
        var slot = Slot.empty
        /// Someone waits: do not pause between writes.
        var isUrgent = false
        var isStopping = false
        var removals: [UInt64] = []
    }

    private let directory: String
    private let bytes: Int
    private let files: FileSystem
    private let inventory: InventoryFile
    private let reserve: SnapshotReserve?
    let board = LogStatusBoard()
    private let state = Monitor(State())
    private let isBackground: Bool
    private let thread = WorkerThread()

    private static let retryNanoseconds: UInt64 = 500_000_000
    /// The pause between syncs of the inventory, and so about the most by which a power cut sets it back.
    static let inventoryNanoseconds: UInt64 = 1_000_000_000
    private static let chunkBytes = 1 << 20
    /// The size of one write. Linux caches it as one piece, which each later sync of a part of it has to walk.
    private static let pieceBytes = 16 << 10

    private static let names = (ready: "/next", work: "/next.tmp", large: "/large.tmp")
    var readyPath: String { directory + Self.names.ready }
    private var workPath: String { directory + Self.names.work }
    private var largePath: String { directory + Self.names.large }

    /// Removes one of the unused segments that an earlier incarnation has left. Returns false if there is none.
    static func giveUpRoom(in directory: String, _ files: FileSystem) -> Bool {
        [names.large, names.work, names.ready].contains { files.calls.unlink(directory + $0) == 0 }
    }

    init(_ data: DataDirectory, settings: LogSettings) {
        directory = data.logPath
        bytes = settings.segmentBytes
        files = data.files
        inventory = data.inventory
        reserve = settings.reserve
        isBackground = settings.preparesInBackground
    }

    /// Starts work on the next segment. The file that an earlier incarnation had prepared is filled again, for it may
    /// hold a header and checkpoint written just before a crash; it keeps its room, since a full disk has no other.
    func start() {
        // Should one of these fail, the next segment is made in a new file.
        _ = files.calls.unlink(largePath)
        _ = files.calls.rename(readyPath, workPath)
        if isBackground { thread.start { [self] in run() } }
    }

    /// Ends the thread; what waits for removal is removed first.
    func stop() {
        state.update { $0.isStopping = true }
        thread.join()
    }

    /// Gives up the prepared segment, waiting for it when it is being made. Call `request` once it is renamed.
    ///
    /// - Parameter minimum: a larger one is made on the spot when one record needs more than a segment.
    /// - Throws: `.short` when there is no room for it.
    func take(minimum: Int) throws(StorageError) -> (path: String, bytes: Int) {
        guard minimum <= bytes else {
            reserve?.makeRoom(for: minimum + Self.pieceBytes)
            return try makeOdd(minimum)
        }
        do throws(StorageError) {
            try ensureReady()
        } catch {
            guard case .short(let failure) = error, failure.shortage == .space, let reserve else { throw error }
            // Without a record in the log, neither a removal nor a snapshot can free anything.
            let size = max(minimum, min(bytes / 8, max(reserve.heldBytes / 4, Self.pieceBytes)))
            reserve.makeRoom(for: size + Self.pieceBytes)
            return try makeOdd(size)
        }
        state.update { $0.slot = .taken }
        return (readyPath, bytes)
    }

    /// Makes a segment of another size on the spot, beside the one that is being prepared.
    private func makeOdd(_ size: Int) throws(StorageError) -> (path: String, bytes: Int) {
        do throws(FileFailure) {
            try make(largePath, size, urgent: true)
        } catch {
            _ = files.calls.unlink(largePath)
            // All later batches wait behind this one, so the node must refuse new work.
            board.update { $0.unwritten = error }
            throw .short(error)
        }
        return (largePath, size)
    }

    /// Returns when a segment is ready.
    func ensureReady() throws(StorageError) {
        poll()
        state.update { $0.isUrgent = true }
        let outcome: FileFailure?? = state.wait { state in
            switch state.slot {
            case .ready:
                state.isUrgent = false
                return .some(nil)
            case .failed(let failure):
                state.isUrgent = false
                return .some(failure)
            case .empty, .working, .taken:
                return nil
            }
        }
        if case .some(.some(let failure)) = outcome { throw .short(failure) }
    }

    /// Asks for the next segment after one was taken; without a thread it is made here.
    func request() {
        state.update { state in
            if case .taken = state.slot { state.slot = .empty }
        }
        poll()
    }

    /// Removes the prepared segment, for its room. Call `request` when another may take it.
    func discard() {
        state.exchange { state in
            if case .ready = state.slot { state.slot = .taken }
            if case .taken = state.slot { _ = files.calls.unlink(readyPath) }
        }
    }

    func remove(_ numbers: [UInt64]) {
        state.update { $0.removals += numbers }
        guard !isBackground else { return }
        let left = removeAll(state.read { $0.removals })
        state.update { $0.removals = left }
    }

    private func run() {
        enum Work { case prepare, remove([UInt64]), stop }
        // What cannot be removed rests for a while; the next segment must not wait for it.
        var removalsRest = false
        while true {
            let hasFailed = state.read { if case .failed = $0.slot { true } else { false } }
            let pause = hasFailed || removalsRest ? Self.retryNanoseconds : Self.inventoryNanoseconds
            let work: Work? = state.wait(atMost: pause) { [removalsRest] state in
                if !state.removals.isEmpty, !removalsRest {
                    defer { state.removals = [] }
                    return .remove(state.removals)
                }
                if state.isStopping { return .stop }
                if case .empty = state.slot {
                    state.slot = .working
                    return .prepare
                }
                return nil
            }
            switch work {
            case .stop: return
            case .remove(let numbers):
                let left = removeAll(numbers)
                removalsRest = !left.isEmpty
                state.exchange { $0.removals = left + $0.removals }
                if hasFailed { prepare() }
            case .prepare: prepare()
            case .none:
                removalsRest = false
                try? inventory.sync()
                if hasFailed { prepare() }
            }
        }
    }

    /// Without a thread, the next segment is prepared here. The log calls this after each sync, to retry a failure.
    func poll() {
        guard !isBackground else { return }
        let isNeeded = state.read { state in
            switch state.slot {
            case .empty, .failed: true
            case .working, .ready, .taken: false
            }
        }
        if isNeeded { prepare() }
    }

    /// Does for a log without threads what this one's does after each pause.
    func retry() {
        remove([])
        try? inventory.sync()
        poll()
    }

    /// Makes the file and says how that went. A failure stays visible while it is tried again.
    ///
    /// The board never says that there is room while the slot says `.failed`: who is refused finds the reason on the
    /// board, and who reads there that space is back is not refused. Hence the opposite orders.
    private func prepare() {
        do throws(FileFailure) {
            try make(workPath, bytes, urgent: false)
            try files.renameDurably(workPath, to: readyPath)
            state.update { $0.slot = .ready }
            board.update { $0.unprepared = nil }
        } catch {
            // A start after an orderly stop goes on with the file.
            if error.code != ECANCELED { _ = files.calls.unlink(workPath) }
            board.update { $0.unprepared = error }
            state.update { $0.slot = .failed(error) }
        }
    }

    /// Whatever the file held becomes zeros.
    private func make(_ path: String, _ size: Int, urgent: Bool) throws(FileFailure) {
        let file = try File(path, O_RDWR | O_CREAT, calls: files.calls)
        file.keepBlocks()
        if try file.size() > size { try file.truncate(to: size) }
        try file.allocate(size)
        try fill(file, size, urgent: urgent)
        try file.sync()
    }

    /// Writes zeros: a sync into blocks that were reserved but never written must also record that they are written
    /// now, which doubles its time. There is a sync after each step and, when nobody waits, a pause as long as the step
    /// took, so that the log's own syncs do not queue behind megabytes of zeros.
    private func fill(_ file: borrowing File, _ size: Int, urgent: Bool) throws(FileFailure) {
        let zeros = [UInt8](repeating: 0, count: Self.pieceBytes)
        var offset = 0
        while offset < size {
            let began = MonotonicClock.nanoseconds()
            let end = min(size, offset + Self.chunkBytes)
            for start in stride(from: offset, to: end, by: zeros.count) {
                try file.write(zeros, 0..<min(zeros.count, end - start), at: start)
            }
            offset = end
            if urgent { continue }
            let isUrgent = state.read { $0.isUrgent }
            if isUrgent || !isBackground { continue }
            try file.syncData()
            let pause = MonotonicClock.nanoseconds() - began
            let isStopping: Bool? = state.wait(atMost: pause) { $0.isStopping || $0.isUrgent ? $0.isStopping : nil }
            if isStopping == true { throw FileFailure(operation: "prepare", path: file.path, code: ECANCELED) }
        }
    }

    /// One after the other, each durable before the next: a gap in the numbers would look like a lost segment at the
    /// next start. The result is what is left after the first failure, to be tried again before anything later.
    private func removeAll(_ numbers: [UInt64]) -> [UInt64] {
        for (count, number) in numbers.enumerated() {
            let path = directory + "/" + SegmentKind.log.fileName(number)
            do throws(FileFailure) {
                try inventory.remove(path) { $0.firstLogSegment = number + 1 }
            } catch {
                return Array(numbers[count...])
            }
        }
        return []
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineLoopSupport
import SynclinePrimitives
import SynclineRESP

/// The input that a connection has read, and not looked at, while its client took no replies.
///
/// Libraries such as redis-py send a whole pipeline before they read. If the node stopped reading until they took its
/// replies, each side would wait for the other.
struct ReadAhead {
    static let maxBytes: Int = 128 << 20
    /// A client that reads as it sends takes its replies sooner, and is only made to wait.
    static let delay = TimeAmount.milliseconds(100)

    /// Whether the channel's latest read was passed on only for this.
    var isReading = false
    var isScheduled = false
    /// Whether the client has ended its input behind these bytes.
    var endsInput = false
    private(set) var bytes = 0
    private var chunks: ArraySlice<ByteBuffer> = []
    /// One part for each unit of the budget.
    private var parts: [Budget.Part] = []

    var isEmpty: Bool { chunks.isEmpty }

    /// It leaves half of the budget to the requests that run.
    func hasRoom(in budget: RequestBudget) -> Bool { bytes < Self.maxBytes && budget.used < budget.limit / 2 }

    mutating func append(_ chunk: ByteBuffer, budget: RequestBudget) {
        chunks.append(chunk)
        bytes += chunk.capacity
        while parts.count < bytes / RequestBudget.unit { parts.append(budget.overdraw(RequestBudget.unit)) }
    }

    mutating func take() -> ByteBuffer? {
        guard !isEmpty else { return nil }
        // A slice would keep the storage of what it has dropped.
        let chunk = exchange(&chunks[chunks.startIndex], with: ByteBuffer())
        chunks.removeFirst()
        if isEmpty { chunks = [] }
        bytes -= chunk.capacity
        parts.removeLast(parts.count - bytes / RequestBudget.unit)
        return chunk
    }
}

extension RESPConnectionHandler {
    var mayReadAhead: Bool {
        guard let since = output.blockedSince, let now = eventLoop?.now else { return false }
        return now - since >= ReadAhead.delay && readAhead.hasRoom(in: budget)
    }

    /// Looks again and again whether a withheld read may go on, for as long as the client takes no replies.
    func scheduleReadAhead() {
        guard let eventLoop, output.blockedSince != nil, !exchange(&readAhead.isScheduled, with: true) else { return }
        eventLoop.assumeIsolated().scheduleTask(in: ReadAhead.delay) { [self] in
            readAhead.isScheduled = false
            guard let context, entry != nil else { return }
            if input.releaseRead() { read(context: context) }
            scheduleReadAhead()
        }
    }

    /// Takes the commands that were read ahead, as far as the bounds allow.
    func takeReadAhead() {
        var began: NIODeadline?
        while !isClosing, !isPushingBack, let now = eventLoop?.now, let chunk = readAhead.take() {
            input.begin(at: now)
            input.parser.append(chunk)
            takeCommands()
            notePartialFrame()
            giveWayIfDue(since: &began)
        }
        if readAhead.isEmpty, exchange(&readAhead.endsInput, with: false) { endInput() }
    }
}

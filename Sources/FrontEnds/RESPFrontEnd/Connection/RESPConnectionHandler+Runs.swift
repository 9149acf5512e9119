// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineAccessCore
import SynclineCatalogue
import SynclinePrimitives
import SynclineQueueCore
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

// A run is made of the commands `QUEUE.PUBLISH queue body`, or `QUEUE.ACK queue receipt`, that follow each other in the
// input and name one queue. They take one slot and one request, and each gets its own answer.
extension RESPConnectionHandler {
    /// A run has at most this many commands, and this many bytes of input.
    static let runCommands = 1_024
    static let runBytes = 256 << 10

    /// Starts the run with which the input begins. Returns false, and takes nothing, if there is none or it cannot
    /// start at once: the first command then goes the usual way, which also has all refusals.
    func takeRun() -> Bool {
        guard let fresh = input.parser.freshInput else { return false }
        let found = fresh.withUnsafeReadableBytes { bytes -> (RESPRun, CommandID, QueueOperation)? in
            guard var run = RESPRun(bytes, input.parser.limits), run.name.count > "QUEUE.".utf8.count,
                let id = table.find(UnsafeRawBufferPointer(rebasing: bytes[run.name])),
                id == .queuePublish || id == .queueAck, mayTakeRun(id), let queue = queue(run.subject, bytes, fresh),
                mayStart(Ordering(id == .queuePublish ? .publish : .consume, of: queue)),
                caller.mayRun(id == .queuePublish ? .write : .read, queue),
                id == .queueAck || takeWindow(bytes: min(bytes.count, Self.runBytes))
            else { return nil }
            let operation = id == .queuePublish ? takePublishes(&run, to: queue) : takeAcks(&run, to: queue)
            if run.count == 0 { replies.dropTicket() }
            return run.count > 0 ? (run, id, operation) : nil
        }
        guard let (run, id, operation) = found else { return false }
        input.parser.drop(run.end)
        input.stopClock()
        input.lastCommand = id
        // Acks are free.
        if id == .queuePublish { gate.spend(operations: run.count, bytes: run.end) }
        if gate.isScreening { caller.count(run: run.count) }
        replies.append(Slot(id: id, commands: Int32(run.count), arrived: input.lastActivity, state: .inFlight(nil)))
        let form = id.operations[0]
        let shape: QueueShape =
            if case .settle(let settle) = operation { .acks(form, settle) } else { .publishes(form, count: run.count) }
        // An answer that is given at once must not begin to advance from within.
        let wasAdvancing = exchange(&isAdvancing, with: true)
        start(operation, Ordering(operation), shape)
        isAdvancing = wasAdvancing
        return true
    }

    /// No command that waits is overtaken, so none can change the login or the mode of replies under the run.
    private func mayTakeRun(_ id: CommandID) -> Bool {
        !replies.hasWaiting && !transaction.isOpen && !replyMode.silences(replies.endNumber)
            && !tap.isMonitored && refusal(of: id) == nil
    }

    /// Returns nil for what is no queue's name.
    private func queue(_ range: Range<Int>, _ bytes: UnsafeRawBufferPointer, _ input: ByteBuffer) -> Name? {
        if var last = lastQueue?.text, last.withUTF8({ $0.elementsEqual(bytes[range]) }) { return lastQueue }
        let word = input.getSlice(at: input.readerIndex + range.lowerBound, length: range.count)
        lastQueue = word.flatMap { try? QueueOperations.name.read(.bytes($0)) }
        return lastQueue
    }

    private var roomInRun: Int { min(Self.runCommands, services.configuration.pipelineDepth - replies.count) }

    private func takePublishes(_ run: inout RESPRun, to queue: Name) -> QueueOperation {
        // Lanes are in different shards, and no answer is to wait for that of a later command.
        let most = min(caller.hasLanes(queue) ? 1 : roomInRun, gate.meter?.quota ?? .max)
        var (ahead, bodyBytes) = (run, 0)
        ahead.take(maxCount: most, maxBytes: Self.runBytes) { body in
            bodyBytes += body.count
            return true
        }
        var messages = MessageList()
        messages.reserve(ahead.count, bodyBytes: bodyBytes)
        run.take(maxCount: ahead.count, maxBytes: Self.runBytes) { body in
            messages.append(body: body)
            return true
        }
        return .publish(Publish(queue: queue, run: messages))
    }

    private func takeAcks(_ run: inout RESPRun, to queue: Name) -> QueueOperation {
        var receipts: [Receipt] = []
        run.take(maxCount: roomInRun, maxBytes: Self.runBytes) { text in
            // One lane may answer while another fails, and only the first knows whether there is such a queue.
            guard let receipt = Receipt(text), receipt.lane == 0 else { return false }
            receipts.append(receipt)
            return true
        }
        return .settle(Settle(queue: queue, receipts: receipts, settlement: .ack))
    }

    /// Writes an answer for each command of a run.
    func write(_ result: QueueResult, as form: RESPOperation, run count: Int) {
        switch result {
        case .published(let all) where all.count == count: DeliveryEncoder.ids(all, into: &writer)
        case .settled(let outcomes) where outcomes.count == count:
            for outcome in outcomes {
                if outcome == .done { writer.integer(1) } else { write(.queue(.settled([outcome])), as: form) }
            }
        case .several(let results): for result in results { write(.queue(result), as: form) }
        default: for _ in 0..<count { write(.queue(result), as: form) }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineLoopSupport
import SynclineRedisCommands

/// What a connection knows of its output: what the channel has not been given yet, and what the client asked for.
struct ConnectionOutput {
    /// The moment since which the channel has had no room.
    var blockedSince: NIODeadline?
    private var outputs = CircularBuffer<LongOutput>()
    private var isScheduled = false
    private var isFlushScheduled = false
    /// Whether the last output is the answer that has just been written.
    var hasPostponedAnswer = false
    /// The unsent bytes that the client asked for as values or messages, which are no sign of a slow reader.
    private(set) var askedBytes = 0
    /// The bytes that the channel has got since the loop last read its sockets for this connection.
    private var turnBytes = 0

    var hasBacklog: Bool { !outputs.isEmpty }
    var backlogBytes: Int { outputs.reduce(0) { $0 + $1.count } }

    mutating func countAsked(_ bytes: Int) { askedBytes += bytes }

    mutating func resetAsked(to bytes: Int = 0) { askedBytes = bytes }

    /// Returns false if a flush has been asked for already.
    mutating func scheduleFlush() -> Bool { !exchange(&isFlushScheduled, with: true) }

    mutating func beginScheduledFlush() { isFlushScheduled = false }

    mutating func beginTurn() { turnBytes = 0 }

    /// Counts the bytes, and returns whether they may go out in this turn.
    mutating func fitsTurn(_ bytes: Int) -> Bool {
        turnBytes += bytes
        return turnBytes <= LongOutput.copiedBytes
    }

    mutating func append(_ output: consuming LongOutput, budget: RequestBudget) {
        output.share = budget.overdraw(output.count)
        outputs.append(output)
    }

    /// Returns false if a turn has been asked for already.
    mutating func schedule() -> Bool { !exchange(&isScheduled, with: true) }

    mutating func beginScheduledTurn() { (isScheduled, turnBytes) = (false, 0) }

    /// - Precondition: The backlog is not empty.
    mutating func chargeLast(to charge: CommandCharge) { outputs[offset: outputs.count - 1].charge = charge }

    /// Adds time to the command of the first output, and returns that command.
    mutating func charge(_ time: TimeAmount) -> CommandID? {
        outputs[outputs.startIndex].charge?.took += time
        return outputs[outputs.startIndex].charge?.id
    }

    /// Returns an empty piece if the first output has ended.
    /// - Precondition: The backlog is not empty.
    mutating func takePiece() -> ByteBuffer {
        var piece = ByteBuffer()
        _ = outputs[outputs.startIndex].move(LoopTurns.bytes, to: &piece)
        return piece
    }

    mutating func removeFirst() -> CommandCharge? { outputs.removeFirst().charge }

    mutating func removeAll() -> [CommandCharge] {
        hasPostponedAnswer = false
        defer { outputs.removeAll() }
        return outputs.compactMap(\.charge)
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclinePrimitives
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// A connection's commands from their arrival until their replies are written, in their order.
///
/// Every slot has a number, which rises by one. The slots at the front have been started, and the others wait.
struct ReplyQueue {
    /// The most bytes that the commands in flight may return together.
    static let maxPromisedBytes = 64 << 20

    /// The number of the first command that has not been answered on the wire.
    private(set) var headNumber: UInt64 = 0
    private var slots = CircularBuffer<Slot>(initialCapacity: 2)
    private var started = 0
    private var inFlight = 0
    /// The order that the commands in flight share, or nil if one must be alone.
    private var order: Ordering?
    /// The queues to which a publish is in flight that guessed their lanes, each with the number of its slot.
    private var guesses: [Name: UInt64] = [:]
    private var promisedBytes = 0
    /// The bytes of the commands that have had to wait, and a part of the node's budget for each unit of them.
    private(set) var commandBytes = 0
    private var shares: [Budget.Part] = []
    /// The parts of the commit window that the writes in flight have, by the numbers of their slots.
    private var tickets: [UInt64: CommitWindow.Ticket] = [:]
    /// How many more commands there are than slots.
    private var surplus = 0
    /// The head's number when the node's commands were last counted.
    private var countedNumber: UInt64 = 0
    /// Whether the wait that ends next was cancelled by a `CLIENT UNBLOCK` that asks for a timeout.
    var unblocksAsTimeout = false
    /// The end of the last wait, rate limit or slow reading, from which the commands behind it are timed.
    var resumedAt = NIODeadline.uptimeNanoseconds(0)

    var count: Int { slots.count + surplus }
    var isEmpty: Bool { slots.isEmpty }
    var hasStarted: Bool { started > 0 }
    var hasInFlight: Bool { inFlight > 0 }
    var inFlightCount: Int { inFlight }
    var hasWaiting: Bool { started < slots.count }
    /// The number that the next command gets.
    var endNumber: UInt64 { headNumber + UInt64(slots.count) }
    var waitingCount: Int { slots.count - started }
    var firstWaitingNumber: UInt64 { headNumber + UInt64(started) }
    /// The first slot that has not been started.
    var firstWaiting: Slot? { hasWaiting ? slots[offset: started] : nil }

    /// The reply whose turn has come.
    var dueReply: SlotReply? {
        if !isEmpty, case .answered(let reply) = slots[slots.startIndex].state { reply } else { nil }
    }

    /// The plain commands whose turn has come.
    var dueRun: PlainRun? {
        if started > 0, case .plain(let run) = slots[slots.startIndex].state { run } else { nil }
    }

    /// - Precondition: The slot is in the queue.
    subscript(number: UInt64) -> Slot { slots[offset: Int(number - headNumber)] }

    mutating func setState(_ state: Slot.State, of number: UInt64) {
        if let index = index(of: number) { slots.modify(index) { $0.state = state } }
    }

    /// The requests in flight that wait for other clients.
    var waits: [Slot.Cancellable] {
        slots.compactMap { slot in
            switch slot.state {
            case .inFlight(.receive(_, mayWait: false)): nil
            case .inFlight(let cancellable): cancellable
            default: nil
            }
        }
    }

    // MARK: Arriving

    mutating func append(_ slot: Slot) {
        surplus += Int(slot.commands) - 1
        slots.append(slot)
    }

    /// Counts the last command in the budget until it is answered. It has been read, so it cannot be refused.
    /// - Precondition: A command waits.
    mutating func weighLast(bytes: Int, in budget: RequestBudget) {
        slots.modify(slots.index(before: slots.endIndex)) { $0.commandBytes += bytes }
        commandBytes += bytes
        while shares.count < commandBytes / RequestBudget.unit { shares.append(budget.overdraw(RequestBudget.unit)) }
    }

    private mutating func release(commandBytes bytes: Int) {
        commandBytes -= bytes
        shares.removeLast(shares.count - commandBytes / RequestBudget.unit)
    }

    /// Counts commands that needed no slot, because nothing was ahead of them.
    mutating func skip(_ count: Int) { headNumber += UInt64(count) }

    /// Returns the number of a command that has left the head and now turns out to be answered later.
    mutating func putBackInFlight(_ slot: Slot) -> UInt64 {
        headNumber -= 1
        slots.prepend(Slot(id: slot.id, arrived: slot.arrived, state: .inFlight(nil)))
        (started, inFlight, order) = (started + 1, inFlight + 1, nil)
        return headNumber
    }

    // MARK: Starting

    /// Returns whether a command is certain to keep its order beside those in flight.
    @inline(__always) func admits(_ next: Ordering) -> Bool {
        guard inFlight > 0 else { return true }
        guard let order, !order.mayWait, !order.isExclusive, order.kind == next.kind else { return false }
        if next.kind == .publish { return guesses.isEmpty || guesses[next.namespace] == nil }
        return (next.kind == .cache || order.namespace == next.namespace)
            && promisedBytes + next.bytes <= Self.maxPromisedBytes
    }

    /// Keeps the ticket until the command that starts next has been answered.
    mutating func hold(_ ticket: CommitWindow.Ticket) { tickets[firstWaitingNumber] = ticket }

    /// Drops the ticket of a command that has not started after all.
    mutating func dropTicket() { if !tickets.isEmpty { tickets[firstWaitingNumber] = nil } }

    /// Puts the first waiting command in flight. Without an order, no other may join it.
    mutating func start(_ order: Ordering?) -> (number: UInt64, id: CommandID) {
        let index = slots.index(slots.startIndex, offsetBy: started)
        slots[index].state = .inFlight(nil)
        (started, inFlight, self.order) = (started + 1, inFlight + 1, order)
        return (headNumber + UInt64(started - 1), slots[index].id)
    }

    /// - Precondition: No command waits.
    mutating func start(_ run: PlainRun, order: Ordering) {
        let bytes = run.hits.buffer.readableBytes + CacheFlights.writeWeight * run.writtenBytes
        append(
            Slot(id: .set, commands: Int32(run.count), arrived: run.arrived, state: .plain(run), promisedBytes: bytes)
        )
        promisedBytes += bytes
        started += 1
        inFlight += 1
        self.order = order
    }

    mutating func removeDueRun() {
        inFlight -= 1
        if !tickets.isEmpty { tickets[headNumber] = nil }
        _ = removeFirst()
    }

    /// Passes over the first waiting command, which has its reply or is given it here.
    mutating func pass(_ reply: SlotReply? = nil) {
        if let reply { slots[offset: started].state = .answered(reply) }
        started += 1
    }

    /// Lets no further command join the one of this number. Has no effect once its reply is written.
    mutating func keepAlone(_ number: UInt64) { if index(of: number) != nil { order?.isExclusive = true } }

    /// Lets no further publish to this queue start until `endGuess`.
    mutating func beginGuess(_ number: UInt64, at queue: Name) { guesses[queue] = number }

    mutating func endGuess(_ number: UInt64, at queue: Name) {
        if !guesses.isEmpty, guesses[queue] == number { guesses[queue] = nil }
    }

    /// Has no effect if the command was answered before its call returned.
    mutating func setCancellable(_ number: UInt64, _ cancellable: Slot.Cancellable) {
        if isInFlight(number), let index = index(of: number) { slots[index].state = .inFlight(cancellable) }
    }

    /// Sets bytes aside for the answer, in place of what was set aside before.
    mutating func promise(_ number: UInt64, bytes: Int) {
        guard let index = index(of: number) else { return }
        promisedBytes += bytes - slots[index].promisedBytes
        slots[index].promisedBytes = bytes
    }

    func isInFlight(_ number: UInt64) -> Bool {
        if let index = index(of: number), case .inFlight = slots[index].state { true } else { false }
    }

    // MARK: Ending

    /// Ends a command's flight. Returns whether it was a wait, or nil if it is in none.
    /// `store` or `removeFirst` must follow.
    mutating func endFlight(_ number: UInt64) -> Bool? {
        guard let index = index(of: number), case .inFlight(let cancellable) = slots[index].state else { return nil }
        inFlight -= 1
        if !tickets.isEmpty { tickets[number] = nil }
        switch cancellable {
        case .wait, .pop, .receive(_, mayWait: true): slots[index].wasWait = true
        case .receive, nil: break
        }
        return slots[index].wasWait
    }

    /// Keeps a reply until its turn. That of the cache counts with what it really weighs.
    /// Returns when the command arrived, or nil if it has left the queue.
    @discardableResult
    mutating func store(_ reply: SlotReply, for number: UInt64) -> NIODeadline? {
        guard let index = index(of: number) else { return nil }
        let weight = reply.cacheResult?.weight
        var promised = 0
        var arrived: NIODeadline?
        slots.modify(index) { slot in
            slot.state = .answered(reply)
            if let weight { promised = weight - exchange(&slot.promisedBytes, with: weight) }
            arrived = slot.arrived
        }
        promisedBytes += promised
        return arrived
    }

    mutating func removeFirst() -> Slot {
        let slot = slots.removeFirst()
        promisedBytes -= slot.promisedBytes
        if slot.commandBytes > 0 { release(commandBytes: slot.commandBytes) }
        surplus -= Int(slot.commands) - 1
        // The number rises by one, also for a run.
        countedNumber &-= UInt64(slot.commands) - 1
        headNumber += 1
        if started > 0 { started -= 1 }
        return slot
    }

    /// Returns the number of commands that were answered since the last call.
    mutating func countAnswered() -> UInt64 { headNumber &- exchange(&countedNumber, with: headNumber) }

    mutating func releaseRoom() { if isEmpty, slots.capacity > 2 { slots = CircularBuffer(initialCapacity: 2) } }

    mutating func removeWaiting(from number: UInt64) {
        while hasWaiting, endNumber > number { release(commandBytes: slots.removeLast().commandBytes) }
    }

    mutating func removeAll() -> CircularBuffer<Slot> {
        headNumber = endNumber
        (started, inFlight, promisedBytes, surplus, guesses) = (0, 0, 0, 0, [:])
        tickets = [:]
        release(commandBytes: commandBytes)
        defer { slots.removeAll() }
        return slots
    }

    private func index(of number: UInt64) -> CircularBuffer<Slot>.Index? {
        guard number >= headNumber, number < endNumber else { return nil }
        return slots.index(slots.startIndex, offsetBy: Int(number - headNumber))
    }
}

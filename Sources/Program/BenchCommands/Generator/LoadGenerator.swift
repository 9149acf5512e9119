// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOPosix
import SynclineClient
import SynclineCommandSupport

/// Opens the connections of a workload and takes them through warm-up, measurement and stop. It uses one event loop
/// unless it is asked for more, so that it takes no more of the machine than it must.
struct LoadGenerator<Tally: BenchTally> {
    private let endpoints: [Endpoint]
    private var tallies: [NIOLoopBound<Tally>] = []

    private init(endpoints: [Endpoint]) { self.endpoints = endpoints }

    static func run<Value>(
        _ endpoints: [Endpoint],
        threads: Int = 1,
        _ body: (Self) async throws -> Value
    ) async throws -> Value {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: threads)
        var generator = Self(endpoints: endpoints)
        return try await ensuring {
            for loop in group.makeIterator() {
                generator.tallies.append(try await loop.submit { NIOLoopBound(Tally(), eventLoop: loop) }.get())
            }
            return try await body(generator)
        } cleanUp: {
            ProgressBar.clear()
            _ = try? await generator.each { $0.closeAll() }
            try? await group.shutdownGracefully()
        }
    }

    /// Opens numbered connections, spread over the endpoints and the event loops.
    func connect(_ count: Int, _ make: @escaping @Sendable (Tally, Int) -> BenchConnection) async throws {
        for number in 0..<count {
            let (endpoint, tally) = (endpoints[number % endpoints.count], tallies[number % tallies.count])
            do {
                let channel = try await endpoint.connect(on: tally.eventLoop, timeout: .seconds(5)) { _ in
                    [make(tally.value, number)]
                }
                guard let token = try await endpoint.access?.token(within: .seconds(5)) else { continue }
                let answer = try await channel.eventLoop.submit {
                    try channel.pipeline.syncOperations.handler(type: BenchConnection.self).logIn(
                        token,
                        on: channel.eventLoop
                    )
                }.get().get()
                if let answer, let refusal = Access.refusal(answer, of: token) { throw refusal }
            } catch {
                let code = (error as? SynclineError).flatMap { $0.code == .invalid ? nil : $0.code } ?? .unreachable
                throw SynclineError(
                    code: code,
                    message: "cannot connect to \(endpoint): \(ConnectionCause.text(error))"
                )
            }
        }
    }

    /// Runs `body` on each event loop with that loop's tally.
    @discardableResult
    func each<Value: Sendable>(_ body: @escaping @Sendable (Tally) -> Value) async throws -> [Value] {
        var values: [Value] = []
        for tally in tallies { values.append(try await tally.eventLoop.submit { body(tally.value) }.get()) }
        return values
    }

    func sum(_ body: @escaping @Sendable (Tally) -> Int) async throws -> Int { try await each(body).reduce(0, +) }

    func isIdle() async throws -> Bool { try await sum { $0.connections.count { $0.isBusy } } == 0 }

    /// Lets all connections begin their next phase together.
    func begin(_ stage: BenchTally.Stage = .warmingUp) async throws {
        try await each { tally in
            tally.stage = stage
            for connection in tally.connections where connection.isOpen {
                connection.begin()
                connection.flush()
            }
        }
    }

    /// Throws if the workload is not allowed, if all connections are gone or, with `isStrict`, after any error.
    func check(isStrict: Bool) async throws {
        let isConnected = try await sum { $0.connections.count { $0.isOpen } } > 0
        let error = try await each { $0.counts.firstError }.compactMap { $0 }.first
        if let refusal = error.map({ SynclineError(serverText: $0) }), refusal.isDenial { throw refusal }
        guard isConnected else {
            let cause = error ?? "a node closed them"
            throw SynclineError(code: .unreachable, message: "the connections were lost: \(cause)")
        }
        if isStrict, let error {
            throw SynclineError(code: .invalid, message: "the measurement could not be prepared: \(error)")
        }
    }

    /// Runs a phase for a fixed time, and tells the connections to start nothing more afterwards.
    /// - Parameter isStrict: whether an error during the warm-up ends the run.
    func measure(_ label: String, warmup: Int, seconds: Int, isStrict: Bool = false) async throws -> BenchCounts {
        let (progress, begun) = (ProgressBar(label: label, total: Double(warmup + seconds)), ContinuousClock.now)
        func pass(_ seconds: Int, isStrict: Bool) async throws {
            let end = ContinuousClock.now + .seconds(seconds)
            var last = (count: 0, time: ContinuousClock.now)
            while ContinuousClock.now < end {
                try await check(isStrict: isStrict)
                let count = try await sum { $0.counts.operations }
                let rate = Double(count - last.count) / max(last.time.secondsAgo, 0.001)
                progress.show(begun.secondsAgo, note: count == 0 ? "warming up" : "\(Int(rate))/s")
                last = (count, .now)
                try await Task.sleep(until: min(end, .now + .milliseconds(250)))
            }
        }
        try await begin()
        try await pass(warmup, isStrict: isStrict)
        let starts = try await enter(.recording)
        try await pass(seconds, isStrict: false)
        let ends = try await enter(.stopping)
        return try await counts(seconds: (ends[0] - starts[0]) / .seconds(1))
    }

    /// Waits for the outstanding replies, closes the connections and resets the counts for another phase.
    /// - Returns: the counts of the phase, including the errors that came while it was stopping.
    @discardableResult
    func finish(seconds: Double) async throws -> BenchCounts {
        _ = try await enter(.stopping)
        if try await !waitUntil(within: .seconds(15), isIdle) {
            try await each { $0.note(error: "some commands were not answered within 15 s") }
        }
        try await each { $0.closeAll() }
        let counts = try await counts(seconds: seconds)
        try await each { $0.counts = BenchCounts() }
        return counts
    }

    /// Each loop reads the clock itself, so that a late wake-up of this task does not lengthen the measured time.
    private func enter(_ stage: BenchTally.Stage) async throws -> [ContinuousClock.Instant] {
        try await each { tally in
            tally.stage = stage
            return .now
        }
    }

    private func counts(seconds: Double) async throws -> BenchCounts {
        var total = BenchCounts()
        total.seconds = seconds
        for part in try await each({ $0.counts }) { total.add(part) }
        return total
    }
}

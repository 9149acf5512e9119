// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineStorage
import Testing

@testable import SynclineEngine

@Suite("Whether the machine has stood still")
struct PauseWatchTests {
    /// Clocks that a test sets. What is in `delays` passes between reading the one clock and the other.
    private struct Clocks {
        var steady: UInt64 = 1_000_000_000
        var ahead: UInt64 = 1_800_000_000_000_000_000
        var delays: [UInt64] = []

        mutating func read() -> NodeClock.Reading {
            let now = Instant(nanoseconds: steady)
            if let delay = delays.popLast() { steady += delay }
            return NodeClock.Reading(now: now, wall: steady &+ ahead)
        }
    }

    private var clocks = Clocks()
    private var watch = PauseWatch {
        var clocks = Clocks()
        return clocks.read()
    }

    private mutating func paused() -> Bool { watch.look { clocks.read() }.paused }

    @Test("time that both clocks count is none that the machine stood still, however long it is")
    mutating func passes() {
        for step in [0, 1, 1_000_000, 3_600_000_000_000] as [UInt64] {
            clocks.steady += step
            let (now, paused) = watch.look { clocks.read() }
            #expect(!paused && now.nanoseconds == clocks.steady)
        }
    }

    @Test("time that only the wall clock counts is, and is told once")
    mutating func pause() {
        clocks.ahead += UInt64(PauseWatch.bound)
        #expect(paused())
        #expect(!paused())
        clocks.ahead += 3_600_000_000_000
        #expect(paused())
    }

    @Test("a wall clock that is adjusted, or set back, is no pause, nor does it hide the next one")
    mutating func adjusted() {
        for _ in 0..<100 {
            clocks.ahead += UInt64(PauseWatch.bound) / 10
            #expect(!paused())
        }
        clocks.ahead -= 3_600_000_000_000
        #expect(!paused())
        clocks.ahead += 2_000_000_000
        #expect(paused())
    }

    @Test("a thread that is held up between the two clocks does not take that for a pause")
    mutating func heldUp() {
        clocks.delays = [5_000_000_000]
        #expect(!paused())
        #expect(!paused())
    }
}

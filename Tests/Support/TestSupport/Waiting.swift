// SPDX-License-Identifier: Apache-2.0
import Foundation
import Glibc
import Synchronization

/// A test throws this when something did not happen as, or as soon as, it must.
package struct TestFailure: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// A broken promise of the cluster, not something that is merely not there yet: `eventually` does not wait it out.
package struct Violation: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// A point in monotonic time after which waiting is given up.
package struct Deadline: Sendable {
    package let instant: ContinuousClock.Instant

    package init(within limit: Duration) { self.instant = .now + limit }

    package var hasPassed: Bool { ContinuousClock.now >= instant }

    /// What is left, in whole milliseconds as `poll(2)` takes it; 0 once the deadline has passed.
    package var remainingMilliseconds: Int32 {
        let left = instant - .now
        guard left > .zero else { return 0 }
        let milliseconds = left.components.seconds * 1_000 + left.components.attoseconds / 1_000_000_000_000_000
        return Int32(clamping: milliseconds + 1)
    }
}

/// The time one test may take on its cluster. Many waits that each end in time can still add up to a fault.
package enum TestBudget {
    private static let deadline = Mutex<ContinuousClock.Instant?>(nil)

    package static func begin(_ limit: Duration) { deadline.withLock { $0 = .now + limit } }

    package static func end() { deadline.withLock { $0 = nil } }

    package static func check(_ what: String) throws {
        if let deadline = deadline.withLock({ $0 }), ContinuousClock.now > deadline {
            throw Violation("the test took too long, at: \(what)")
        }
    }
}

/// Asks `condition` again and again until it holds; its errors count as "not yet" and the last is reported.
///
/// This file is the only place in the tests that lets time pass, and it does so between two looks at a condition.
/// The attribute makes asynchronous tests choose the form that does not block.
@_disfavoredOverload
package func eventually(
    _ what: String,
    within limit: Duration = .seconds(15),
    every pause: Duration = .milliseconds(10),
    _ condition: () throws -> Bool
) throws {
    let deadline = Deadline(within: limit)
    var lastError: (any Error)?
    while true {
        try TestBudget.check(what)
        do {
            lastError = nil
            if try condition() { return }
        } catch let violation as Violation {
            throw violation
        } catch { lastError = error }
        if deadline.hasPassed {
            throw TestFailure("not within \(limit): \(what)" + (lastError.map { " (last error: \($0))" } ?? ""))
        }
        poll(nil, 0, Int32(clamping: pause.components.attoseconds / 1_000_000_000_000_000))
    }
}

/// As `eventually`, for a value that is there at last.
@_disfavoredOverload
package func eventually<Value>(
    _ what: String,
    within limit: Duration = .seconds(15),
    every pause: Duration = .milliseconds(10),
    value: () throws -> Value?
) throws -> Value {
    var found: Value?
    try eventually(what, within: limit, every: pause) {
        found = try value()
        return found != nil
    }
    guard let found else { throw TestFailure(what) }
    return found
}

/// This form suspends instead of blocking, also in a cancelled task, and an error of `condition` ends the wait. `what`
/// is evaluated at the deadline, so it can show how far things got.
package func eventually(
    _ what: @autoclosure () -> String = "the condition holds",
    within limit: Duration = .seconds(10),
    file: String = #fileID,
    line: Int = #line,
    _ condition: () async throws -> Bool
) async throws {
    let deadline = Deadline(within: limit)
    while try await !condition() {
        if deadline.hasPassed { throw TestFailure("\(file):\(line): not within \(limit): \(what())") }
        try await Task { try await Task.sleep(for: .milliseconds(2)) }.value
    }
}

/// Runs blocking work on a thread of its own, since all asynchronous tests share a few.
package func onThread<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
    try await withCheckedThrowingContinuation { continuation in
        Thread.detachNewThread { continuation.resume(with: Result(catching: work)) }
    }
}

/// Requires that `condition` holds at every look for `span`; for what must *not* happen.
package func throughout(
    _ what: String,
    _ span: Duration,
    every pause: Duration = .milliseconds(50),
    _ condition: () throws -> Bool
) throws {
    let deadline = Deadline(within: span)
    while !deadline.hasPassed {
        try TestBudget.check(what)
        guard try condition() else { throw TestFailure("did not stay so for \(span): \(what)") }
        poll(nil, 0, Int32(clamping: pause.components.attoseconds / 1_000_000_000_000_000))
    }
}

// SPDX-License-Identifier: Apache-2.0
import Synchronization

/// Says why the node should end. Any thread may note a cause, and `HandOverService` acts on them.
final class Departure: Sendable {
    enum Cause: Sendable {
        case signal
        /// The node is draining and holds nothing any more.
        case drained
        /// The node is no member any more.
        case removed
    }

    private let noted = Mutex<(signals: Int, isDrained: Bool, isRemoved: Bool)>((0, false, false))
    private let wake = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    var signals: Int { noted.withLock { $0.signals } }
    var isDrained: Bool { noted.withLock { $0.isDrained } }
    var isRemoved: Bool { noted.withLock { $0.isRemoved } }

    func note(_ cause: Cause) {
        noted.withLock { noted in
            switch cause {
            case .signal: noted.signals += 1
            case .drained: noted.isDrained = true
            case .removed: noted.isRemoved = true
            }
        }
        wake.continuation.yield()
    }

    /// Returns once the causes meet the condition. Only one task may wait at a time.
    func wait(until condition: (Departure) -> Bool) async {
        var wakes = wake.stream.makeAsyncIterator()
        while !condition(self), await wakes.next() != nil {}
    }
}

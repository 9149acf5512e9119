// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore

extension Request {
    /// A wait may last as long as its caller said, and then the usual time for the answer to arrive.
    func deadline(from now: Instant, timeout: Interval) -> Instant? {
        let wait: Wait
        switch self {
        case .lock(.acquire(let acquire)): wait = acquire.wait
        case .lock(.convert(let convert)): wait = convert.wait
        case .queue(.receive(let receive)) where receive.waitMilliseconds > 0:
            wait = .milliseconds(receive.waitMilliseconds)
        default: wait = .none
        }
        switch wait {
        case .none: return now + timeout
        case .milliseconds(let length): return now + .milliseconds(length) + timeout
        case .forever: return nil
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package import SynclineLockCore
import SynclineQueueCore
package import SynclineReplica

/// A front end asks this of one of the three services, or about tokens.
package enum ServiceRequest: Sendable {
    case lock(Request)
    indirect case take(LockTake)
    case queue(QueueOperation)
    case cache(CacheRequest)
    indirect case token(TokenRequest)

    /// The client is willing to wait for a lock or a message.
    package var mayWait: Bool {
        switch self {
        case .lock(let request): request.mayWait
        case .take(let take): take.wait != .none
        case .queue(.receive(let receive)): receive.waitMilliseconds > 0
        case .queue, .cache, .token: false
        }
    }

    /// A short request waits for nobody, and its answer is small however much is stored.
    package var isShort: Bool {
        switch self {
        case .lock(.lockQuery), .take: false
        case .lock(let request): !request.mayWait
        case .queue(.publish), .queue(.settle): true
        case .queue(.receive(let receive)): receive.waitMilliseconds == 0 && receive.count == 1
        case .cache(.read), .cache(.write): true
        case .queue, .cache, .token: false
        }
    }
}

/// What became of a `ServiceRequest`.
package enum ServiceResult: Sendable {
    case lock(Response)
    indirect case taken(token: UInt64, SessionID)
    case queue(QueueResult)
    case cache(CacheResult)
    indirect case token(TokenResult)
    indirect case denied(Problem)

    /// The request's failure, or nil when it was carried out.
    package var problem: Problem? {
        switch self {
        case .lock(let response): Problem(response)
        case .queue(.failed(let response)): Problem(response) ?? .unanswered
        case .cache(.failed(let problem)), .queue(.denied(let problem)), .denied(let problem): problem
        case .queue, .cache, .token, .taken: nil
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import CacheCore
import NIOCore

extension AsyncRequests {
    /// Asks the cache on one of the loops and waits for the answer.
    package func perform(_ request: CacheRequest) async -> CacheResult {
        let loop = nextLoop()
        return await withCheckedContinuation { continuation in
            loop.execute { perform(request, on: loop) { continuation.resume(returning: $0) } }
        }
    }

    /// A read that the node may answer from its own memory skips the service.
    func perform(_ request: CacheRequest, on loop: any EventLoop, completion: @escaping (CacheResult) -> Void) {
        guard let port = cache(loop) else { return completion(.failed(Problem(CacheFailure.disabled))) }
        if case .read(let key) = request, let read = port.held(key) { return completion(.read(read)) }
        CacheService(port, timeout: timeout).perform(request, completion: completion)
    }

    /// Returns nil when the node has no cache.
    func cacheStatistics() async -> CacheStatistics? {
        let loop = nextLoop()
        let cache = cache
        return await withCheckedContinuation { continuation in
            loop.execute { continuation.resume(returning: cache(loop)?.statistics) }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineTelemetry

struct GatheredWriter {
    /// The bit that tells the tokens of `writers` from those of `callers`.
    static let mark: UInt64 = 1 << 31

    let begun: Instant
    let ticket: WriteTicket
    let completion: (CacheWriteResult) -> Void
}

/// The logged writes of this loop's own shards, which wait for its next turn.
extension LoopCache {
    func gather(_ key: CacheKey, _ shard: ShardID, _ kind: CacheCall.Kind, _ end: Instant, _ writer: GatheredWriter) {
        let token = writers.insert(writer) | GatheredWriter.mark
        gather(key, shard, CacheCall(token: token, kind: kind, deadline: end))
    }

    func gather(_ key: CacheKey, _ shard: ShardID, _ call: CacheCall) {
        gathered.append(key, call, to: shard)
        if gathered.isFull { sendGathered() } else { loop.scheduleTurn() }
    }

    func sendGathered() {
        while let shard = gathered.nextShard() { step(cache.stripes[Int(shard.rawValue)]) { _, _ in } }
    }

    func resumeCaller(_ token: UInt64, _ result: CacheCallResult) { callers.remove(token)?(result) }

    func answer(_ token: UInt64, _ result: CacheCallResult, _ now: Instant) {
        guard token & GatheredWriter.mark != 0 else { return resumeCaller(token, result) }
        guard let writer = writers.remove(token ^ GatheredWriter.mark) else { return }
        endWrite(writer.ticket)
        loop.context.metrics.cache.writeTime.observe(now.since(writer.begun).nanoseconds)
        switch result {
        case .written(let answer, let version): writer.completion(.answered(answer, version: version))
        case .failed(let failure): writer.completion(.failed(CacheFailure(failure)))
        case .read, .run: invariantFailure("a write was answered as something else")
        }
    }
}

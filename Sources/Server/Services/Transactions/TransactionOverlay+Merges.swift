// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts

extension TransactionOverlay {
    mutating func perform(_ merge: StringMerge) -> CacheResult {
        let sources = merge.sources.map { look($0) }
        do throws(CacheRefusal) {
            guard sources.allSatisfy({ $0.collection == nil }) else { throw .wrongType }
            let outcome = try merge.outcome(of: sources.map(\.value))
            let mark = events.count
            if case .refused(let refusal) = write(merge.target, outcome.write).answer { throw refusal }
            if merge.kind == .hyperLogLogs { events.rename(since: mark, to: .pfadd) }
            return .written(outcome.answer, version: .zero)
        } catch { return .failed(Problem(error)) }
    }
}

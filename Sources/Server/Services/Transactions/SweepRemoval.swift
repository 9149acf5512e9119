// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePorts

/// Removes the keys of a sweep in batches, several of which share each wait for the disks.
final class SweepRemoval {
    private static let maxOpenBatches = 4

    private let sweep: KeySweep
    private let service: CacheService
    private let isBegun: Bool
    private let completion: (Problem?) -> Void
    private var sentKeys = 0
    private var removedKeys = 0
    private var lanes = maxOpenBatches
    private var problem: Problem?

    /// - Parameter isBegun: Whether the script has removed any key already.
    init(of sweep: KeySweep, by service: CacheService, isBegun: Bool, completion: @escaping (Problem?) -> Void) {
        self.sweep = sweep
        self.service = service
        self.isBegun = isBegun
        self.completion = completion
    }

    func begin() { for _ in 0..<Self.maxOpenBatches { service.turns.take(sendBatch) } }

    private func sendBatch() {
        guard problem == nil, case let steps = sweep.batch(after: sentKeys), !steps.isEmpty else { return endLane() }
        sentKeys += steps.count
        let options = CacheWriteOptions(timeout: service.timeout)
        service.port.commit(CacheTransaction(steps), through: nil, options) { [self] result in
            switch result {
            case .committed: removedKeys += steps.count
            case _ where problem?.kind == .unknown: break
            case .conflict: problem = .unanswered
            case .refused(let refusal): problem = Problem(refusal)
            case .failed(let failure): problem = Problem(failure)
            }
            service.turns.take(sendBatch)
        }
    }

    private func endLane() {
        lanes -= 1
        guard lanes == 0 else { return }
        guard let problem, isBegun || removedKeys > 0 else { return completion(problem) }
        let text = "\(removedKeys) of the script's \(sweep.removed.count) keys were removed before a batch failed"
        completion(Problem(problem.kind == .unknown ? .unknown : .partlyDone, "\(text) (\(problem.line))"))
    }
}

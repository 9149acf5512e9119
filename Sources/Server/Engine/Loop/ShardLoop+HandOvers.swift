// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclinePrimitives

/// An I/O thread is a loop without shards. It serves sockets and hits, and leaves all else to the others.
extension ShardLoop {
    typealias HandOver = @Sendable (ShardLoop) -> Void

    var hasShards: Bool { index < context.shardLoopCount }

    /// Runs `work` on another loop. What goes to or comes from an I/O thread leaves together at the end of the pass,
    /// or its first request would start a turn and a sync of its own.
    func handOver(to other: ShardLoop, _ work: @escaping HandOver) {
        guard !hasShards || !other.hasShards else { return other.post(.perform(work)) }
        if handOvers.isEmpty { loop.execute { self.sendHandOvers() } }
        if handOvers.modify(other.index, { $0.append(work) }) == nil { handOvers[other.index] = [work] }
    }

    private func sendHandOvers() {
        for (index, batch) in exchange(&handOvers, with: OrderedMap()) {
            #if PLANTED_BUGS
                let batch = context.configuration.plantedBug == .handOversReversed ? batch.reversed() : batch
            #endif
            context.loops[index].post(.perform { loop in for work in batch { work(loop) } })
        }
    }
}

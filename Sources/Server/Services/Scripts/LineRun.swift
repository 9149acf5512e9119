// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives
import SynclineScriptCore

/// A run of a script that is expected only to read, on the node's own lines and without a pause. It is to a transaction
/// what a hit is to a read, and leaves to `TransactionRun` all that it cannot finish. A `TransactionRunner` would make
/// it a tenth more costly.
struct LineRun {
    private let port: any CachePort
    private let host: ScriptHost
    private var overlay = TransactionOverlay(encryption: nil)
    private var hits = 0

    init(port: any CachePort, host: ScriptHost) {
        self.port = port
        self.host = host
    }

    var lookups: KeyLookups { overlay.lookups }

    mutating func run(_ program: ScriptProgram, _ call: ScriptCall) -> (reply: ScriptReply, calls: Int)? {
        guard call.keys.count <= ConvoyLimits.memberKeys, learn(call.declaredKeys), let done = perform(program, call),
            isOneMoment
        else {
            port.discount(hits: hits)
            return nil
        }
        port.noteUses(of: overlay.usedKeys)
        return done
    }

    private mutating func perform(_ program: ScriptProgram, _ call: ScriptCall) -> (reply: ScriptReply, calls: Int)? {
        let runner = host.start(program, call, host)
        var work = 0
        while work < ScriptLimits.stepsPerSlice, !overlay.hasBeenWritten {
            switch runner.advance(on: &overlay) {
            case .ended(let reply) where !overlay.hasBeenWritten && reply.weight <= RequestBudget.unit:
                return (reply, runner.calls)
            case .ended(let reply) where PlantedServiceBug.lineScriptWrites.isPlanted:
                return (reply, runner.calls)
            case .worked(let steps):
                work += steps + runner.takeUsedSteps() + overlay.takeTouchedBytes() / ScriptProgress.bytesPerStep
            case .needs(let keys): guard learn(keys) else { return nil }
            case .consults: return nil
            case .ended, .asks: work = .max
            }
        }
        host.store.note(program, onlyReads: false)
        return nil
    }

    /// Returns false unless all keys are hits, and few and short ones.
    private mutating func learn(_ keys: [CacheKey]) -> Bool {
        for key in keys {
            guard hits < ConvoyLimits.memberKeys, host.mayUse(key),
                let read = port.held(key, maxBytes: RequestBudget.unit)
            else { return false }
            hits += 1
            overlay.learn(key, read.data)
            guard overlay.bytes <= RequestBudget.unit else { return false }
        }
        return true
    }

    private var isOneMoment: Bool {
        guard hits > 1, port.sharesLines else { return true }
        let now = port.hitTime()
        return overlay.lines.allSatisfy { line in
            line.key.bytes.withUnsafeBytes { port.stamp(ofHit: $0, at: now) }
                == line.base.map { HitStamp(version: $0.version, exists: $0.value != nil) }
        }
    }
}

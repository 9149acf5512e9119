// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives
import SynclineScriptCore

/// The node's own lines as the source of a script that is expected only to read. Such a run is to a transaction what a
/// hit is to a read, so the source gives only few and short keys.
final class LineSource: KeySource {
    static let maxKeys = 32

    private let port: any CachePort
    private var hits = 0
    private var room = RequestBudget.unit

    init(_ port: any CachePort) { self.port = port }

    var today: UInt64 { port.today }

    func value(of key: CacheKey) -> LineData? {
        guard hits < Self.maxKeys, let read = port.held(key, maxBytes: room) else { return nil }
        hits += 1
        room = max(0, room - read.data.bytes)
        return read.data
    }

    /// Returns nil, and leaves no trace, unless the script has only read and has ended without a pause.
    func run(_ program: ScriptProgram, _ call: ScriptCall, by host: ScriptHost) -> (
        reply: ScriptReply, calls: Int, lookups: KeyLookups
    )? {
        let body = TransactionBody(RequestTransaction(requests: [.script(call)]), host: host, isUse: true)
        body.programs = [.success(program)]
        var overlay = TransactionOverlay(on: self, keys: call.keys.count)
        let hasEnded = body.performAtOnce(on: &overlay) { overlay in
            body.work < ScriptLimits.stepsPerSlice && body.resultBytes <= RequestBudget.unit
                && (!overlay.hasBeenWritten || PlantedServiceBug.lineScriptWrites.isPlanted)
        }
        guard hasEnded, case .scripted(let reply) = body.results[0], isOneMoment(&overlay) else {
            if !hasEnded, !overlay.lacksKey || overlay.hasBeenWritten { host.store.readers.set(program, false) }
            port.discount(hits: hits)
            return nil
        }
        port.noteUses(of: overlay.usedKeys)
        return (reply, body.calls, overlay.lookups)
    }

    /// The overlay is inout only so that it is not copied.
    private func isOneMoment(_ overlay: inout TransactionOverlay) -> Bool {
        guard hits > 1, port.sharesLines else { return true }
        let now = port.hitTime()
        return overlay.lines.allSatisfy { line in
            line.key.bytes.withUnsafeBytes { port.stamp(ofHit: $0, at: now) }
                == line.base.map { HitStamp(version: $0.version, exists: $0.value != nil) }
        }
    }
}

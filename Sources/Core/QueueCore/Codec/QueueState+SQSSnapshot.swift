// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The part of a snapshot that rule set 8 has added.
extension QueueState {
    func encodeSQSAdditions(into writer: inout ByteWriter) {
        for slot in 0..<queues.end where queues.contains(slot) {
            let queue = queues[slot]
            writer.put(queue.isReviving, queue.standing, queue.amendedRetention, queue.moveTasks)
            if let transfer = queue.transfer { writer.put(transfer.aim) }
            if let job = queue.redrive { writer.put(job.redrive.terms, job.walk) }
        }
        for slot in 0..<store.extras.end where store.extras.contains(slot) {
            writer.put(store.extras[slot].isInBatch, store.extras[slot].lifetime, store.extras[slot].receiver)
            writer.spill()
        }
        for slot in 0..<store.groups.end where store.groups.contains(slot) {
            writer.put(groupDelays[slot] ?? 0)
            writer.spill()
        }
        for slot in 0..<waits.end where waits.contains(slot) { writer.put(waits[slot].terms) }
        writer.table(attempts.records)
    }

    mutating func decodeSQSAdditions(_ reader: inout ByteReader) throws(DecodingError) {
        for slot in 0..<queues.end where queues.contains(slot) {
            try reader.field(&queues[slot].isReviving)
            try reader.field(&queues[slot].standing)
            try reader.field(&queues[slot].amendedRetention)
            queues[slot].moveTasks = try reader.list(limit: MoveTask.limit, "move tasks")
            if queues[slot].transfer != nil { queues[slot].transfer?.aim = try Name?(decoding: &reader) }
            guard var job = queues[slot].redrive else { continue }
            try reader.field(&job.redrive.terms)
            try reader.field(&job.walk)
            queues[slot].redrive = job
        }
        for slot in 0..<store.extras.end where store.extras.contains(slot) {
            try reader.field(&store.extras[slot].isInBatch)
            try reader.field(&store.extras[slot].lifetime)
            try reader.field(&store.extras[slot].receiver)
            let extra = store.extras[slot]
            try reader.require(extra.lifetime != .retained || extra.deliveries == 0 && extra.expires == 0, "lifetime")
        }
        for slot in 0..<store.groups.end where store.groups.contains(slot) {
            var due: UInt64 = 0
            try reader.amount(&due)
            if due > 0 { groupDelays[slot] = due }
        }
        for slot in 0..<waits.end where waits.contains(slot) {
            try reader.field(&waits[slot].terms)
            if let key = attemptKey(of: waits[slot]) { attempts.waits[key] = slot }
        }
        attempts.records = try reader.table("attempts")
        for slot in 0..<attempts.records.end where attempts.records.contains(slot) { attempts.index(slot) }
    }
}

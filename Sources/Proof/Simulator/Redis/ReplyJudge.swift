// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineRedisCommands
import SynclineScriptCore
import SynclineServices

/// Compares the answer to a batch with what a model predicts.
struct ReplyJudge {
    let encoder: CacheEncoder
    /// The names of the keys that the model knows, and whether its databases have no others.
    let names: [String]
    let knowsAllKeys: Bool
    /// The milliseconds by which a time to live may be shorter than the model's.
    let shortfall: Int64
    /// Those by which a life that was named as a date may be shorter still.
    let dateLead: Int64
    /// Whether the clocks are close enough for a named date to come back exactly.
    let keepsDates: Bool

    /// Runs the batch on the model, and describes the first difference.
    func difference(in result: CacheResult, to batch: RedisBatch, on model: inout KeyModel) -> String? {
        // The version of an absent key rises when a neighbour is removed.
        if case .checkFailed(let key) = result { return model.type(of: key) == nil ? nil : "WATCH fails for \(key)" }
        let replies = batch.replies(in: result, by: encoder)
        if replies.first?.errorLine == ScriptStore.Refusal.noScript.line, batch.frame?.words[0].contains("SHA") == true
        {
            return nil
        }
        if batch.fails, replies.first?.errorLine?.contains(RedisBatch.plannedError) == true { return nil }
        guard !batch.fails, replies.count == batch.steps.count else { return "it answers \(replies.map(\.text))" }
        for (step, reply) in zip(batch.steps, replies) {
            let predicted = model.perform(step.command.request)
            let expected = predicted.map { encoder.reply($0, step.command.shape).flattened }
            let isDate =
                if case .read(let read) = predicted { read.remaining.map(Expiry.isDate) == true } else { false }
            let isRight =
                expected.map { agrees(reply, with: $0, as: step.command.shape, isDate: isDate) }
                ?? (reply.errorLine == nil && isPossible(result, to: step.command.request, on: model))
            if !isRight {
                return "\(step.words.prefix(4)) answers \(reply.text), and the model \(expected?.text ?? "differs")"
            }
        }
        return nil
    }

    private func agrees(_ reply: ScriptReply, with expected: ScriptReply, as shape: ReplyShape, isDate: Bool) -> Bool {
        switch (shape, reply, expected) {
        case (_, _, .integer(..<0)): return reply == expected
        case (.expiry, _, _) where isDate && keepsDates: return reply == expected
        case (.timeToLive(let isSeconds), .integer(let told), .integer(let due)),
            (.expiry(let isSeconds), .integer(let told), .integer(let due)):
            // A write that waits makes a life longer, and so does an outage that cannot be counted.
            let unit: Int64 = isSeconds ? 1_000 : 1
            let early = shortfall + (isDate ? dateLead : 0)
            return (-early - unit..<CommandDrawer.lifetimeStep / 2).contains((told - due) * unit)
        default: return reply == expected
        }
    }

    /// Judges a list or count of a database's keys.
    private func isPossible(_ result: CacheResult, to request: CacheRequest, on model: KeyModel) -> Bool {
        func known(_ keys: [CacheKey]) -> [CacheKey] {
            keys.filter { knowsAllKeys || names.contains(String(decoding: $0.name, as: UTF8.self)) }.sorted()
        }
        switch (request, result) {
        case (.keys(let pattern, let database), .keys(let found)):
            return known(found) == model.keys(in: database).filter { pattern.matches($0.name) }
        case (.scan(let scan), .page(let page)):
            let all = model.keys(in: scan.database).filter {
                !scan.isNothing && scan.pattern?.matches($0.name) != false
                    && (scan.type == nil || scan.type == model.type(of: $0))
            }
            return page.next == 0 ? known(page.keys) == all : known(page.keys).allSatisfy(all.contains)
        case (.randomKey(let database), .keys(let found)):
            let all = model.keys(in: database)
            return found.isEmpty ? all.isEmpty : known(found).allSatisfy(all.contains)
        case (.count(let database), .figures(let keys)):
            let modelled = model.keys(in: database).count
            return knowsAllKeys ? keys.count == modelled : keys.count >= modelled
        default: return true
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePorts
import SynclinePrimitives
package import SynclineRESP
package import SynclineScriptCore
package import SynclineServices

/// Writes the answers of the cache as Redis writes them.
package struct CacheEncoder: Sendable {
    /// The clock gives microseconds since 1970.
    private let clock: @Sendable () -> Int64
    let channels: ChannelHub?

    package init(channels: ChannelHub? = nil, clock: @escaping @Sendable () -> Int64) {
        self.channels = channels
        self.clock = clock
    }

    /// In milliseconds since 1970.
    var today: Int64 { clock() / 1_000 }

    /// The answer to `TIME`.
    package var timeOfDay: (seconds: Int, microseconds: Int) {
        let now = Int(clock())
        return (now / 1_000_000, now % 1_000_000)
    }

    /// Does what the generic function does, which another module could not specialise.
    package func write(_ result: CacheResult, _ shape: ReplyShape, to writer: inout RESPWriter) -> String? {
        write(result, shape, into: &writer)
    }

    /// Returns the answer as a script gets it.
    package func reply(_ result: CacheResult, _ shape: ReplyShape, isRESP3: Bool = false) -> ScriptReply {
        if case .scripted(let reply) = result { return reply }
        var builder = ScriptReplyBuilder(isRESP3: isRESP3)
        return write(result, shape, into: &builder).map(ScriptReply.error) ?? builder.reply
    }

    /// Returns the error instead of writing when the answer is one.
    package func write(_ result: CacheResult, _ shape: ReplyShape, into writer: inout some ReplySink) -> String? {
        switch result {
        case .written(.collection(let answer, _), _): return write(.collected([answer], keys: []), shape, into: &writer)
        case .collected(let answers, let keys):
            // A limit that has ended a whole transaction comes without its command's shape.
            guard case .members(let form) = shape else {
                return MemberShape.ok.error(in: answers)?.line ?? Problem.unanswered.line
            }
            if let error = form.error(in: answers) { return error.line }
            // A move that has waited in vain answers as the pops do.
            if answers.isEmpty {
                writer.nullArray()
            } else {
                form.write(answers, keys: keys.map(\.name), into: &writer)
            }
        // Only without a hub does a message stay uncounted.
        case .announced: writer.integer(0)
        case .read(let value) where shape == .estimate: return write(.reads([value]), shape, into: &writer)
        case .reads(let values) where shape == .estimate:
            do { writer.integer(try HyperLogLog.estimate(ofUnion: values)) } catch { return Problem(error).line }
        case .read(let value):
            guard value.collection == nil || !shape.needsString else { return Problem(CacheRefusal.wrongType).line }
            if let part = shape.part, part != .presence {
                return write(part.extract(from: result), shape, into: &writer)
            }
            read(value, shape, into: &writer)
        case .reads(let values) where shape == .existing: writer.integer(values.count { $0.value != nil })
        case .reads(let values):
            writer.array(values.count)
            for value in values { bulk(value.collection == nil ? value.value : nil, into: &writer) }
        case .written(let answer, _): written(answer, shape, into: &writer)
        case .writes(let writes): written(writes, shape, into: &writer)
        case .page(let page):
            writer.array(2)
            writer.bulk(Array(String(page.next).utf8))
            keys(page.keys, into: &writer)
        case .keys(let found) where shape == .oneKey: bulk(found.first?.name, into: &writer)
        case .keys(let found): keys(found, into: &writer)
        case .count(let count): writer.integer(Int(clamping: count))
        case .figures(let figures): writer.integer(Int(clamping: figures.count))
        case .removedAll: writer.simple("OK")
        case .line, .statistics, .flushed, .evicted, .resealed, .transacted, .checkFailed, .scripted:
            return Problem.unanswered.line
        case .failed(let problem): return problem.line
        }
        return nil
    }

    // MARK: Reads

    private func read(_ read: CacheRead, _ shape: ReplyShape, into writer: inout some ReplySink) {
        switch shape {
        case .type: writer.simple(read.value == nil ? "none" : KeyType(read.collection?.type).name)
        case .usage(let keyBytes) where read.value != nil:
            writer.integer(keyBytes + (read.collection?.cost ?? read.value?.count ?? 0) + CacheEntry.overhead)
        case .references where read.value != nil: writer.integer(1)
        case .encoding:
            let word = read.value.map { StrictInteger.parse($0) != nil ? "int" : $0.count <= 44 ? "embstr" : "raw" }
            bulk((read.collection?.encoding ?? word).map { Array($0.utf8) }, into: &writer)
        case .timeToLive(let isSeconds):
            writer.integer(time(read.timeToLive.map(Int64.init(clamping:)), of: read, isSeconds))
        case .expiry(let isSeconds):
            writer.integer(time(read.remaining.map { Expiry.date(after: $0, from: today) }, of: read, isSeconds))
        default: bulk(read.value, into: &writer)
        }
    }

    private func time(_ milliseconds: Int64?, of read: CacheRead, _ isSeconds: Bool) -> Int {
        guard read.value != nil else { return -2 }
        guard let milliseconds else { return -1 }
        // Redis rounds to the nearest second too.
        return isSeconds ? Int(milliseconds / 1_000 + (milliseconds % 1_000 >= 500 ? 1 : 0)) : Int(milliseconds)
    }

    private func bulk(_ value: [UInt8]?, into writer: inout some ReplySink) {
        if let value { writer.bulk(value) } else { writer.null() }
    }

    // MARK: Writes

    private func written(_ answer: CacheAnswer, _ shape: ReplyShape, into writer: inout some ReplySink) {
        switch (answer, shape) {
        case (.done, .isDone): writer.integer(1)
        case (.notDone, .isDone): writer.integer(0)
        case (.done, _): writer.simple("OK")
        case (.notDone, _): writer.null()
        case (.count(let count), _): writer.integer(Int(count))
        case (.value(let value, _), _): bulk(value, into: &writer)
        case (.number(let text), _): writer.bulk(text)
        case (.numbers(let numbers), .bit): writer.integer(Int(numbers[0] ?? 0))
        case (.numbers(let numbers), _):
            writer.array(numbers.count)
            for number in numbers {
                if let number { writer.integer(Int(number)) } else { writer.null() }
            }
        case (.collection, _), (.stub, _), (.fenceUnknown, _): writer.error(Problem.unanswered.line)
        case (.refused(let refusal), _): writer.error(Problem(refusal).line)
        }
    }

    private func written(_ writes: [CacheWritten], _ shape: ReplyShape, into writer: inout some ReplySink) {
        switch shape {
        case .sum:
            let counts = writes.map { if case .count(let count) = $0.answer { Int(count) } else { 0 } }
            writer.integer(counts.reduce(0, +))
        default: writer.simple("OK")
        }
    }

    private func keys(_ keys: [CacheKey], into writer: inout some ReplySink) {
        writer.array(keys.count)
        for key in keys { writer.bulk(key.name) }
    }
}

extension CacheCollection {
    /// The name of the form that Redis gives to about so many members.
    fileprivate var encoding: String {
        switch type {
        case .stream: "stream"
        case _ where count <= 128: "listpack"
        case .hash, .set: "hashtable"
        case .sortedSet: "skiplist"
        case .list: "quicklist"
        }
    }
}

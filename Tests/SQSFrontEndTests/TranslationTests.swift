// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineFormats
import SynclinePrimitives
import SynclineQueueCore
import SynclineServices
import Testing

@testable import SynclineSQSFrontEnd

@Suite("Between SQS and the queues")
struct TranslationTests {
    private func attribute(_ name: String, _ type: String, _ value: String) throws -> MessageAttribute {
        let key = type == "Binary" ? "BinaryValue" : "StringValue"
        return try MessageAttribute(JSONValue.Member(name, .object(("DataType", .string(type)), (key, .string(value)))))
    }

    @Test("attributes have Amazon's digest, and come back from headers as they were")
    func digest() throws {
        let all = try [
            attribute("b", "String", "é"), attribute("a", "Binary", "AP8="), attribute("Z", "Number.int", "7"),
        ]
        let headers = all.flatMap(\.headers)
        #expect(all.digest == "9095348b1c345d4de1c785924899739f")
        #expect(headers.compactMap { MessageAttribute($0, among: headers) } == all)
        #expect(MessageAttribute(MessageHeader(name: "Z", value: [0]), among: headers)?.type == "Binary")
    }

    @Test("names and numbers of attributes keep Amazon's rules")
    func rules() {
        let names = [
            "a.b-_", "aws", "", ".a", "a.", "a..b", "aWs.a", "Amazon.a", "é", String(repeating: "a", count: 257),
        ]
        let numbers = ["-1.5e3", "0", "nan", "0x1", "1e127", "1e-999", "-", String(repeating: "1", count: 39)]
        #expect(names.filter(MessageAttribute.isName) == ["a.b-_", "aws"])
        #expect(numbers.filter { (try? attribute("a", "Number", $0)) != nil } == ["-1.5e3", "0"])
    }

    @Test("a profile lasts a second, is renewed by one caller, and yields to a change and to the table's bound")
    func profiles() {
        let (table, profile) = (ProfileTable(), QueueProfile([:], limit: 1))
        func time(_ milliseconds: Int64) -> NIODeadline { .uptimeNanoseconds(1) + .milliseconds(milliseconds) }
        table.keep(profile, of: "q", askedAt: time(0))
        let expected: [Bool?] = [false, true, false, nil]
        #expect([499, 500, 999, 1_000].map { table.profile(of: "q", at: time($0))?.mustRenew } == expected)
        table.forget("q", at: time(2))
        table.keep(profile, of: "q", askedAt: time(1))
        #expect(table.profile(of: "q", at: time(3)) == nil)
        for number in 0...ProfileTable.capacity { table.keep(profile, of: Name("\(number)"), askedAt: time(3)) }
        #expect(table.profile(of: "0", at: time(3)) == nil)
    }

    @Test("too many dedup ids are throttled, and too many queues are over the limit")
    func limits() {
        var (limits, effects) = (QueueLimits(), QueueEffects())
        (limits.queues, limits.dedupPerQueue) = (1, 1)
        var state = QueueState(shard: .system, limits: limits)
        for (number, queue) in zip(UInt64(1)..., ["a", "a", "b"] as [Name]) {
            let messages = MessageList([PublishMessage(body: [], dedup: Name("\(number)"))])
            let id = RequestID(origin: 1, number: number)
            let context = ApplyContext(index: LogIndex(number), term: Term(1), stamp: 1, request: id)
            state.apply(.publish(Publish(queue: queue, run: messages)), context, into: &effects)
        }
        var kinds: [SQSError.Kind] = []
        for case (_, .refused(let refusal)) in effects.responses {
            kinds.append(SQSError(Problem(refused: refusal)).kind)
        }
        #expect(kinds == [.throttled, .overLimit])
    }

    @Test("what passes with time gets 503", arguments: [Problem.Kind.busy, .unavailable, .loading, .paused])
    func passing(kind: Problem.Kind) { #expect(SQSError(Problem(kind, "")).kind == .unavailable) }

    @Test("an unknown outcome is never reported as a request that was not done")
    func outcomes() {
        let unknown = Problem.Kind.allCases.filter { SQSError(Problem($0, "")).status == 500 }
        #expect(unknown == [.partlyDone, .unknown])
    }
}

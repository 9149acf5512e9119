// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("A write whose key the store releases before the answer")
struct ReleasedWriteTests {
    @Test("the next reader waits for the writer, which still reads its old value")
    func recallsWriter() {
        let key = CacheKey("k")
        let reader = CacheMember(node: NodeID(2), incarnation: 1)
        var lone = LoneHome(isWrittenBack: true)
        var effects = HomeEffects()
        var line = DirectoryLine()
        line.hold(LoneHome.member, 1)
        let write = CacheWrite(
            id: RequestID(origin: 5, number: 1),
            floor: 0,
            WritePayload(.add(1)),
            .replicated,
            held: .shared
        )
        let outcome = CacheHome.WriteOutcome(
            answer: .count(2),
            version: CacheVersion(index: 7),
            earlier: [],
            isFirst: true
        )
        lone.home.answerWrite(HomeWriter(write, from: LoneHome.member), outcome, key, &line, lone.context, &effects)
        let fetched = CacheCurrent(value: [50], version: outcome.version)
        lone.home.perform(HomeWork(from: reader, kind: .read(number: 1)), key, &line, fetched, lone.context, &effects)
        #expect(effects.send.map(\.to) == [LoneHome.member, LoneHome.member])
        #expect(line.lineOperation?.targets == [LoneHome.member])
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineReplica
import Testing

@Suite("The named node, and a node without a lease")
struct FailoverTests {
    let members = (1...3).map { CacheMember(node: NodeID($0), incarnation: 1) }

    @Test func theNameMovesOnlyWhenItMustAndNeverBack() {
        var state = CacheState(isWrittenBack: false)
        func named(after commands: CacheCommand...) -> CacheMember? {
            var effects = CacheEffects()
            for command in commands { _ = state.apply(command, index: LogIndex(1), stamp: 1, into: &effects) }
            return state.naming.named
        }
        #expect(named(after: .stand(members[0], isCandidate: true)) == nil)
        for member in members { #expect(named(after: .join(member), .stand(member, isCandidate: true)) == members[0]) }
        #expect(
            named(after: .stand(members[0], isCandidate: false), .stand(members[0], isCandidate: true)) == members[1]
        )
        #expect(named(after: .join(CacheMember(node: members[1].node, incarnation: 2))) == members[2])
        #expect(named(after: .remove(members[2]), .stand(members[0], isCandidate: false)) == members[0])
        #expect(named(after: .remove(members[0])) == nil)
    }

    @Test func aForcedFailoverIsAskedForUntilTheNameHasMoved() {
        var state = CacheState(isWrittenBack: false)
        var watch = FailoverWatch(patience: .milliseconds(5_000))
        var now = Instant.zero
        func apply(_ command: CacheCommand) {
            var effects = CacheEffects()
            _ = state.apply(command, index: LogIndex(1), stamp: 1, into: &effects)
        }
        func ask() -> CacheQuery? {
            now = now + .milliseconds(500)
            let query = watch.tick(view: state.view, own: members[2], isCandidate: true, now: now)
            watch.answered(.cache(.naming(state.naming, version: state.view.version)))
            return query
        }
        for member in members {
            apply(.join(member))
            apply(.stand(member, isCandidate: true))
        }
        #expect(ask() == .naming(members[2], isCandidate: true) && ask() == nil)
        watch.deposeNamed(now: now)
        for _ in 0..<2 { #expect(ask() == .naming(members[0], isCandidate: false)) }
        apply(.stand(members[0], isCandidate: false))
        _ = ask()
        #expect(watch.naming?.named == members[1] && ask() == nil)
    }

    @Test func aNodeIsStrandedAfterItHasMissedItsLeaseForLong() {
        var watch = FailoverWatch(patience: .milliseconds(5_000))
        let steps: [(second: UInt64, hasLease: Bool, isStranded: Bool)] = [
            (0, false, false), (9, false, false), (10, true, false), (60, false, false), (64, false, false),
            (65, false, true), (66, true, false), (70, true, false),
        ]
        for step in steps {
            _ = watch.tick(
                view: CacheView(),
                own: step.hasLease ? members[0] : nil,
                isCandidate: true,
                now: .zero + .milliseconds(step.second * 1_000)
            )
            #expect(watch.isStranded == step.isStranded, "\(step)")
            #expect(watch.isCutOff == (!step.hasLease || step.second == 66), "\(step)")
        }
    }

    /// A step is a second. In it the node lacks its lease (`-`), a link (`x`) or both (`#`), or gets a new link (`n`).
    @Test(arguments: [
        ("..---..", "......."), ("..xxn..", "......."), ("--n..", "....."), ("..##..", "..!!.."), ("#-.", "!.."),
        (".n-.", "..!."), (".-n.", "..!."), (".n.....-.....n", ".............."),
    ])
    func aNodeClosesItsSubscribersIfItHasLackedItsLeaseAndALink(steps: String, closings: String) {
        var watch = FailoverWatch(patience: .milliseconds(5_000))
        let found = steps.enumerated().map { second, step in
            let (now, hasLease) = (Instant.zero + .milliseconds(UInt64(second) * 1_000), !"-#".contains(step))
            if step == "n" { watch.noteNewLink() }
            _ = watch.tick(view: CacheView(), own: hasLease ? members[0] : nil, isCandidate: true, now: now)
            return watch.mayBeLeftOut(hasLease: hasLease, hasAllLinks: !"x#".contains(step), now: now) ? "!" : "."
        }
        #expect(found.joined() == closings)
    }

    @Test func theSilenceOfOthersDoesNotCountDuringItsOwnPause() {
        var watch = FailoverWatch(patience: .milliseconds(5_000))
        let steps: [(second: UInt64, reaches: Bool, isLinked: Bool)] = [
            (0, true, true), (12, false, true), (13, true, true), (14, false, true), (16, false, false),
            (17, true, false), (21, true, true),
        ]
        for step in steps {
            watch.note(reachesMajority: step.reaches, now: .zero + .milliseconds(step.second * 1_000))
            #expect(watch.isLinked == step.isLinked, "\(step)")
        }
    }

    @Test func beforeRuleSetNineTheFirstMemberThatServesIsNamed() {
        var watch = FailoverWatch(patience: .zero)
        let view = CacheView(version: 3, members: members)
        #expect(watch.named(in: view) { _ in true } == nil)
        watch.answered(.cache(.done))
        #expect(watch.named(in: view) { $0 != members[0].node } == members[1].node)
    }
}

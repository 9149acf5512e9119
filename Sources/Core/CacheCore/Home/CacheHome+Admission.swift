// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Goes on with the writes that have waited for room in the store.
extension CacheHome {
    /// These two are mutating only so that the home is not copied.
    package mutating func admittedBytes() -> Int { room.admitted.total }
    package mutating func waitsForRoom() -> Bool { !room.waiters.isEmpty }

    mutating func resumeWaiters(_ context: HomeContext, _ effects: inout HomeEffects) {
        room.noteApplied(through: proposals.lastApplied)
        // One that has to wait again goes to the end, and must not be looked at twice.
        for _ in 0..<room.waiters.count {
            guard let (owner, refusal) = room.nextWaiter(context) else { return }
            resume(owner, refusing: refusal, context, &effects)
        }
    }

    private mutating func resume(
        _ owner: RoomWaiter.Owner,
        refusing refusal: HomeRefusal?,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        switch owner {
        case .group(let id):
            guard case .awaitingRoom? = transactions.groups[id]?.stage else { return }
            setStage(id, refusal.map { .failed(TransactionReply($0)) } ?? .gathered)
            advanceGroups(context, &effects)
        case .line(let key, let gid):
            guard let place = directory.find(key), directory[place].lineOperation?.gid == gid else { return }
            guard refusal == nil else { return refused(key, refusal, context, &effects) }
            withLine(place) { home, key, line in
                line.lineOperation?.log = .notNeeded
                home.advance(key, &line, context, &effects)
            }
        }
    }
}

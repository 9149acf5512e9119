// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Mistakes of the services, which only test builds have and the simulator must find.
enum PlantedServiceBug: String, Plantable {
    /// The members of a round are given their results although the commit has met a conflict.
    case answeredAfterConflict
    /// They run again although the commit may have taken effect.
    case repeatedAfterUnknown
    /// They are answered as soon as the commit is sent.
    case answeredBeforeCommit
    /// A round that changes nothing answers from its hold, which may have been lost.
    case holdUnconfirmed
    /// What a peek has read is no condition of the commit.
    case peekIsNoCondition
    /// Each member of a round whose operations were forwarded gets the answers of the first.
    case firstAnswersForAll
    /// A script that runs on the node's lines is answered although it has written.
    case lineScriptWrites
    /// `LOCK.TAKE` does not repeat an acquire that has overtaken the opening of its session.
    case earlyAcquireFinal
    /// A receive passes over a lane in which its look has found one message.
    case lookMissesMessage
    /// A SET of a run is stored without its expiry.
    case setLosesExpiry
    /// A wait that times out is answered although its pop is under way.
    case timeoutDropsPop
    /// Nobody asks what has become of a pop of several keys whose commit got no answer in time.
    case latePopUnfollowed
    /// A key that changes while it is being looked at is not looked at again.
    case pushDuringLookMissed
    /// A transaction takes what it has read of a collection for no condition.
    case membersAreNoCondition
    /// A script is answered before the other nodes have its messages.
    case answeredBeforeMessages
    /// A sweep removes the collection that names its keys before these, so a repetition finds nothing to finish.
    case sweepRemovesNamesFirst
    /// A node does not tell the others of its blocked clients.
    case waitersUnannounced
}

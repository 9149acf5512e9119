// SPDX-License-Identifier: Apache-2.0

#if PLANTED_BUGS
    /// Mistakes of the services, which only test builds have and the simulator must find.
    package enum PlantedServiceBug: String, Sendable {
        /// Each member of a convoy whose operations were forwarded gets the answers of the first.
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
        /// A key that changes while it is being looked at is not looked at again.
        case pushDuringLookMissed
        /// A transaction takes what it has read of a collection for no condition.
        case membersAreNoCondition

        /// The bug of the simulation that runs on this thread.
        package static var current: PlantedServiceBug? { planted.get() }
        package static let planted = TaskLocal<PlantedServiceBug?>(wrappedValue: nil)
    }
#endif

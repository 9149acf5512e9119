// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Mistakes that only a client of the requestor can see.
enum PlantedRequestorBug: String, Plantable {
    /// The life of a cached copy is told as its key's time to live.
    case copyLifeIsTimeToLive
    /// What a pop takes after its timeout is not put back.
    case latePopDropped
    /// A reply without a line answers the reads that came while it was on its way.
    case lateReadersAnswered
}

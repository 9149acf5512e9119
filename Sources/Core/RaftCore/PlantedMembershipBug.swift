// SPDX-License-Identifier: Apache-2.0
#if PLANTED_BUGS
    import SynclinePrimitives

    /// Only test builds have these mistakes about members and their disks, and the simulator must find each of them.
    package enum PlantedMembershipBug: String, Sendable {
        /// A change begins before an entry of the leader's own term is committed (the single-server bug of 2015).
        case changeBeforeNoOp
        /// A joint membership decides without the outgoing voters.
        case jointByOneMajority
        /// Outgoing voters are not followed, and a voter that is not followed is taken for the leader itself.
        case absentVoterIsLeader
        /// An answer counts for whichever replica its node is meant to have.
        case numberIgnored
        /// A membership goes on counting after its entry was cut off.
        case membershipNotTruncated
        /// A snapshot names its writer's latest membership.
        case latestInSnapshot
        case promotedUnready
        /// Only voters of their own latest membership stand for election (openraft#2091).
        case outsiderNeverStands
        /// A replica that has forgotten its log votes like any other.
        case votesWithoutLog
        /// A dead voter goes before its replacement has come (consul#5922).
        case deadRemovedFirst
        /// A leader with a stale map works towards that map's goal.
        case olderGoalObeyed
        /// A replica goes on although its committed entries contradict its leader's.
        case contradictionIgnored
        /// An election has failed after its timeout, even if the votes are still on their way to the disks.
        case electionIgnoresDisks
    }

    extension Raft {
        /// Must be called after the quorum and the followers have been made from the latest membership.
        mutating func plantInQuorum() {
            var membership = log.membership
            switch configuration.plantedMembershipBug {
            case .jointByOneMajority:
                membership.outgoing = []
                quorum = Quorum(membership, own: own)
            case .absentVoterIsLeader:
                followers.removeAll { membership.counts($0.replica) && !membership.voters.contains($0.replica) }
            default: break
            }
        }

        mutating func plantInElection() {
            guard configuration.plantedMembershipBug == .electionIgnoresDisks else { return }
            votedAt = nil
            leaderlessTerms = 0
            if role != .candidate { votes = nil }
        }

        func plantedStep(from membership: Membership, towards goal: MembershipGoal, _ known: Membership.Circumstances)
            -> Membership?
        {
            var (membership, known) = (membership, known)
            switch configuration.plantedMembershipBug {
            case .promotedUnready: known.isLearnerReady = true
            case .olderGoalObeyed: membership.version = min(membership.version, goal.version)
            case .deadRemovedFirst where !membership.isJoint:
                let staying = membership.voters.filter {
                    goal.holders.contains($0.node) || !known.dead.contains($0.node)
                }
                guard staying != membership.voters, goal.version >= membership.version else { break }
                (membership.outgoing, membership.voters, membership.version) = (
                    membership.voters, staying, goal.version
                )
                return membership
            default: break
            }
            return membership.next(towards: goal, known)
        }
    }
#endif

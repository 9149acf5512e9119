// SPDX-License-Identifier: Apache-2.0

/// What a version of the peer protocol has added. A node closes the link on a message that it does not know.
package enum PeerFeature: Sendable {
    case rules(RuleSet)
    case cacheLeave, principals, questions, growth, transactions
    case healthReports, lineage, encryptedPrefixes, bodyRepair
    case zones, sharedSets, databases, changeFeeds, pulses, reluctanceReasons, storeTerms, memoryReluctance
    case peeks, sharedHolds, collections, pieces, storeReports, writeReports, slotMoves, storedReads, activity
    case roomReports

    package static let newestVersion: UInt16 = 19

    /// The first version that has the feature.
    package var version: UInt16 {
        switch self {
        case .rules(.first): 1
        case .rules(.second), .cacheLeave: 2
        case .principals: 3
        case .questions: 4
        case .growth: 5
        case .transactions: 6
        case .rules(.third), .healthReports, .lineage, .encryptedPrefixes, .bodyRepair: 7
        case .zones: 8
        case .rules(.fourth), .sharedSets: 9
        case .rules(.fifth), .databases, .changeFeeds: 10
        case .rules(.sixth): 11
        case .pulses, .reluctanceReasons: 12
        case .rules(.seventh), .storeTerms: 13
        case .rules(.eighth), .memoryReluctance: 14
        case .rules(.ninth): 15
        case .peeks, .sharedHolds: 16
        case .collections: 17
        case .rules(.tenth), .pieces, .storeReports, .writeReports, .slotMoves, .storedReads, .activity: 18
        case .rules(.eleventh), .roomReports: 19
        }
    }
}

/// For each peer, the newest version of the peer protocol that both ends of its link speak.
package typealias PeerVersions = OrderedMap<NodeID, UInt16>

extension PeerVersions {
    /// Takes an unknown peer for an old one.
    package func supports(_ feature: PeerFeature, at peer: NodeID) -> Bool { self[peer] ?? 0 >= feature.version }

    /// Takes an unknown peer for a new one.
    package func maySupport(_ feature: PeerFeature, at peer: NodeID) -> Bool { self[peer] ?? .max >= feature.version }
}

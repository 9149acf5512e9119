// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineEngine
import SynclinePrimitives
import SynclineReplica

/// Nodes make and revoke tokens, and read the table of principals.
extension Simulation {
    private var committedAccess: AccessTable { checkers.witnesses[0].state.access.table }

    func changeAccess(at process: SimProcess) {
        guard swarm.hasTokens, phase == .chaos, random.chance(1, in: 4) else { return }
        let name = "p\(random.below(4))"
        let token = TokenRecord(digest: (0..<TokenRecord.digestBytes).map { _ in UInt8(random.below(256)) })
        let requests: [Request] = [
            .access(.create(name: name, token, grants: [.all], Principal.Limits(), now: 0)),
            .access(.update(name: name, grants: nil, Principal.Limits(operations: random.below(100)))),
            .access(.revoke(name: name, id: nil)), .accessTable(known: nil),
        ]
        let request = requests[Int(random.below(4))]
        let answered = process.whileAlive { [unowned self, before = committedAccess.version] in
            accessAnswered($0, askedAt: before)
        }
        process.accept(client: 0, timeout: swarm.requestTimeout) {
            $0.port.submit(request, to: .system, timeout: nil, completion: answered)
        }
    }

    /// - Parameter before: The version that was committed when the request was made.
    private func accessAnswered(_ response: Response, askedAt before: UInt64) {
        let committed = committedAccess
        switch response {
        case .access(.table(let table?)):
            probes.hit(.principalsRead)
            let isFresh = table == committed || (before..<committed.version).contains(table.version)
            violations.expect(isFresh, .linearizableReads, "table \(table.version) was read after table \(before)")
        case .access(.changed(let version)):
            probes.hit(.principalChanged)
            let isCommitted = before < version && version <= committed.version
            violations.expect(isCommitted, .replies, "a change of table \(before) made table \(version)")
        case .access(.refused(.tokenTaken)): violations.report(.exactlyOnce, "a fresh token was registered twice")
        default: break
        }
    }
}

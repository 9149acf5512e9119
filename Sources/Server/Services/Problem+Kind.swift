// SPDX-License-Identifier: Apache-2.0

extension Problem {
    package enum Kind: Sendable, CaseIterable {
        case badRequest, invalid, malformedHTTP, notFound, noSession, noQueue, noMessage, noConsumer, noKey
        case unauthenticated, wrongToken, forbidden, crossSite, rateLimited, loading, conflict, tlsRequired
        case methodNotAllowed, held, sessionExists, notHeld, reentry, deadlock, wrongKind, cancelled, staleSeq
        case exists, full, paused, fenced, consumerExists, inFlight, stale, notLeader, notReplica, leadsAlready
        case sessionEnded, ended, conditionFailed, tooLarge, limit, noCredit, unavailable, busy, backendDown
        case partlyDone, notReady, unknown, oom, keyMissing, badSeal, notServed, drained
        case upgradeFirst, nodeAnswers, tooFewNodes, wrongState, wrongType, unsupported, unblocked
        case targetTooLong, contentCoding, badRange, expectation, transferCoding, otherNode

        /// Programs branch on the status and the code, so released ones never change.
        package var names: (status: Int, code: String, title: String) {
            switch self {
            case .badRequest: (400, "bad_request", "Bad request")
            case .invalid: (400, "invalid", "Bad request")
            case .malformedHTTP: (400, "malformed_http", "Malformed HTTP")
            case .unauthenticated: (401, "unauthenticated", "No valid token")
            case .wrongToken: (401, "unauthenticated", "Wrong token")
            case .forbidden: (403, "forbidden", "Not allowed")
            case .crossSite: (403, "cross_site", "Request from another site")
            case .rateLimited: (429, "rate_limited", "Over the rate")
            case .loading: (503, "loading", "Tokens not known yet")
            case .conflict: (409, "conflict", "Principal or token exists")
            case .tlsRequired: (400, "tls_required", "TLS required")
            case .notFound: (404, "not_found", "Not found")
            case .noSession: (404, "no_session", "No such session")
            case .noQueue: (404, "no_queue", "No such queue")
            case .noMessage: (404, "no_message", "No such message")
            case .noConsumer: (404, "no_consumer", "No such consumer")
            case .noKey: (404, "no_key", "No such key")
            case .methodNotAllowed: (405, "method_not_allowed", "Method not allowed")
            case .held: (409, "held", "Not acquired")
            case .sessionExists: (409, "session_exists", "Session exists")
            case .notHeld: (409, "not_held", "Not held")
            case .reentry: (409, "reentry", "Asked for twice")
            case .deadlock: (409, "deadlock", "Deadlock")
            case .wrongKind: (409, "wrong_kind", "Another kind of object")
            case .cancelled: (409, "cancelled", "Cancelled")
            case .unblocked: (409, "unblocked", "Wait ended by another client")
            case .staleSeq: (409, "stale_seq", "Stale sequence")
            case .exists: (409, "exists", "Queue exists")
            case .full: (409, "full", "Queue full")
            case .paused: (409, "paused", "Paused")
            case .fenced: (409, "fenced", "Fenced")
            case .consumerExists: (409, "consumer_exists", "Consumer exists")
            case .inFlight: (409, "in_flight", "In flight")
            case .stale: (409, "stale", "Stale receipt")
            case .notLeader: (409, "not_leader", "Not the leader")
            case .notReplica: (409, "not_replica", "Not a replica")
            case .leadsAlready: (409, "leads_already", "Leads already")
            case .drained: (409, "drained", "Node drained")
            case .upgradeFirst: (409, "upgrade_first", "Upgrade not finished")
            case .nodeAnswers: (409, "node_answers", "Node still answers")
            case .tooFewNodes: (409, "too_few_nodes", "Too few nodes")
            case .wrongState: (409, "wrong_state", "Not possible in this state")
            case .wrongType: (409, "wrong_type", "Another type of value")
            case .unsupported: (409, "unsupported", "Not possible with these settings")
            case .sessionEnded: (410, "session_ended", "Session ended")
            case .ended: (410, "ended", "Ended")
            case .conditionFailed: (412, "condition_failed", "Condition failed")
            case .tooLarge: (413, "too_large", "Too large")
            case .targetTooLong: (414, "target_too_long", "Path or query too long")
            case .contentCoding: (415, "content_coding", "Content-Encoding not supported")
            case .badRange: (416, "bad_range", "Range not satisfiable")
            case .expectation: (417, "expectation", "Expect not supported")
            case .transferCoding: (501, "transfer_coding", "Transfer-Encoding not supported")
            case .otherNode: (421, "other_node", "Meant for another node")
            case .notServed: (421, "not_served", "Not served by this node")
            case .limit: (429, "limit", "Limit reached")
            case .noCredit: (429, "no_credit", "No credit")
            case .unavailable: (503, "unavailable", "Unavailable")
            case .busy: (503, "busy", "Busy")
            case .backendDown: (503, "backend_down", "Backing store unreachable")
            case .keyMissing: (503, "key_missing", "Sealing key missing")
            case .badSeal: (500, "bad_seal", "Value not properly sealed")
            case .partlyDone: (503, "partly_done", "Done in part")
            case .notReady: (503, "not_ready", "Not ready")
            case .unknown: (504, "unknown", "Outcome unknown")
            case .oom: (507, "oom", "Out of memory")
            }
        }
    }
}

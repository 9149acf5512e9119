// SPDX-License-Identifier: Apache-2.0
package import SynclineFormats
package import SynclineLockCore
package import SynclineLoopSupport
package import SynclinePorts
package import SynclinePrimitives
package import SynclineQueueCore

/// A problem is an error as clients get it: a line in RESP, and a document after RFC 9457 in HTTP.
package struct Problem: Error, Equatable, Sendable, CustomStringConvertible {
    /// What a client may act on, beside the words.
    package indirect enum Evidence: Equatable, Sendable {
        case holders([HolderView])
        case cycle([CycleEdge])
        case settings(QueueSettings)
        case nodes([MemberStatus])
        case leader(String?)
        case missing([String])
        /// What a front end has put into JSON already.
        case members([JSONValue.Member])
    }

    package let kind: Kind
    /// The detail says what happened, what became of the data and what to do next.
    package var detail: String
    /// The request was `not_done` or `partly_done`, or that is `unknown`.
    package var outcome: String
    package var evidence: Evidence?
    /// An answer with the status 405 names these methods.
    package var allow: [String] = []
    package var retryAfterSeconds: Int?
    /// The connection's framing or the rest of the body cannot be trusted.
    package var closesConnection = false
    /// What RESP begins the line with whatever the kind is, such as `LIMIT` for a limit that Redis does not have.
    private var ownWord: String?
    /// RESP says this instead of the detail, where Redis clients recognise an error by Redis' own words.
    private let redisDetail: String?

    package init(_ kind: Kind, _ detail: String, evidence: Evidence? = nil, inRedis: String? = nil) {
        redisDetail = inRedis
        self.kind = kind
        self.detail = detail
        self.evidence = evidence
        outcome = kind == .unknown || kind == .partlyDone ? kind.names.code : "not_done"
        if kind.names.status == 503, kind != .partlyDone { retryAfterSeconds = 1 }
    }

    package var description: String { detail }
    package var status: Int { kind.names.status }
    package var code: String { kind.names.code }
    /// Whether the request has failed for want of an answer from the cluster.
    package var isOutage: Bool { kind == .unavailable || kind == .unknown || kind == .partlyDone }

    var firstWord: String {
        switch kind {
        case .unauthenticated: "NOAUTH"
        case .wrongToken: "WRONGPASS"
        case .forbidden: "NOPERM"
        default: ownWord ?? (status == 400 ? "ERR" : code.respWord)
        }
    }
    var asOwnLimit: Problem { beginning(with: "LIMIT") }

    func beginning(with word: String) -> Problem {
        var problem = self
        problem.ownWord = word
        return problem
    }
    package var line: String { firstWord + " " + (redisDetail ?? detail) }
    /// RESP's word for each HTTP code, so that the errors of both front ends are counted together.
    package static let firstWords: [String: String] =
        Dictionary(Kind.allCases.map { ($0.names.code, Problem($0, "").firstWord) }) { first, _ in first }

    package static let unanswered = Problem(
        .unknown,
        "the answer does not match the request, which may have been carried out"
    )

    /// The rest of the body is not read, so the connection closes.
    package static func tooLarge(_ limit: Int) -> Problem {
        var problem = Problem(.tooLarge, "a body may have at most \(limit) bytes")
        problem.closesConnection = true
        return problem
    }

    package static func notReady(_ sentences: [String]) -> Problem {
        Problem(.notReady, sentences.joined(separator: "; "), evidence: .missing(sentences))
    }

    package static func crowded(_ reason: String) -> Problem {
        Problem(.busy, "\(reason); nothing was done, try again shortly or at another node")
    }

    package init(_ shortfall: Shortfall) {
        self = shortfall.isTemporary ? .crowded(shortfall.reason) : Problem(.tooLarge, shortfall.reason)
    }

    package static func notFound(_ what: String) -> Problem { Problem(.notFound, what) }
}

extension Problem {
    /// The refusal of a count or list that should cover all nodes.
    static func incomplete(without nodes: [String]) -> Problem {
        Problem(.unavailable, "the answer would be incomplete, because \(silence(of: nodes)); try again")
    }

    /// The answer to a change that should reach all nodes.
    static func unconfirmed(by nodes: [String]) -> Problem {
        Problem(.partlyDone, "the command may not have reached all nodes, because \(silence(of: nodes)); repeat it")
    }

    private static func silence(of nodes: [String]) -> String { "\(nodes.joined(separator: ", ")) did not answer" }
}

/// The form of a command's error in the answer to a batch. Kinds travel by their codes, which never change.
extension Problem: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(code, detail, redisDetail, ownWord) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        let code: String = try reader.read()
        let kind = Kind.allCases.first { $0.names.code == code } ?? .invalid
        try self.init(kind, reader.read(), inRedis: reader.read())
        ownWord = try reader.read()
    }
}

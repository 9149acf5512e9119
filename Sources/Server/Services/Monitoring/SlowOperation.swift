// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineAccessCore
import SynclineFormats
import SynclineLoopSupport
package import SynclineTelemetry

/// An entry of the slow log. Its texts are made when it is read, because under overload everything is slow.
package struct SlowOperation: Sendable {
    /// No grant is longer, so what is cut off cannot decide who may see the name.
    static let nameBytes = Grant.maxBytes

    package var id = 0
    package let unixMilliseconds: Int64
    package let microseconds: Int64
    package let command: String
    package private(set) var principal: String?
    package let trace: TraceContext?
    private var client: ClientAddress?
    private var object: Permission?

    init(
        _ request: ServiceRequest,
        _ command: String,
        _ accessContext: AccessContext,
        _ took: TimeAmount,
        _ trace: TraceContext?
    ) {
        object = request.abridged.permissions(of: accessContext.login).first { $0.extent == .exact }
            .map { Permission(.read, $0.service, Array($0.name.prefix(Self.nameBytes + 1)), database: $0.database) }
        microseconds = took.nanoseconds / 1_000
        unixMilliseconds = WallClock.milliseconds - microseconds / 1_000
        self.command = command
        self.trace = trace
        client = accessContext.address
        principal = accessContext.login.kind == .principal ? accessContext.login.name : nil
    }

    package var address: String? { client?.text }

    package var name: String? {
        guard let bytes = object?.name else { return nil }
        return String(decoding: bytes.prefix(Self.nameBytes), as: UTF8.self) + (bytes.count > Self.nameBytes ? "…" : "")
    }

    /// Who asked is shown by the rule of `CLIENT LIST`.
    func shown(to reader: Login) -> SlowOperation {
        var shown = self
        if let object, !reader.may(object) { shown.object = Permission(.read, object.service, Array("(hidden)".utf8)) }
        if principal != reader.name, !reader.may(.node(.admin)) { (shown.client, shown.principal) = (nil, nil) }
        return shown
    }
}

extension ServiceRequest {
    /// The request's beginning. An entry names only the first key, and listing all of them would take long.
    fileprivate var abridged: ServiceRequest {
        switch self {
        case .cache(.readMany(let keys)), .cache(.watch(let keys)): .cache(.readMany(Array(keys.prefix(1))))
        case .cache(.writeMany(let writes)), .cache(.setAll(let writes, _)): .cache(.writeMany(Array(writes.prefix(1))))
        case .cache(.transaction(let whole)) where whole.requests.count > LoopTurns.items:
            .cache(.transaction(RequestTransaction(checks: whole.checks, requests: [whole.requests[0]])))
        default: self
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The system shard replicates the principals in this state machine.
package struct AccessState: Sendable, Equatable {
    package static let maxPrincipals: Int = 4_096
    /// The encoded principals take at most this many bytes, because the whole table travels in one peer frame.
    package static let maxBytes: Int = 4 << 20

    package private(set) var table = AccessTable()
    /// The sum of the principals' hashes, so a change need not read the whole table.
    private var hashes: UInt64 = 0
    private var bytes = 0

    package init() {}

    /// Whether there has never been a principal.
    package var isUnused: Bool { table.version == 0 }

    package var digest: UInt64 { StableHash.combine(table.version, hashes) }

    package func table(newerThan known: UInt64?) -> AccessResponse {
        if let known, known >= table.version { .table(nil) } else { .table(table) }
    }

    /// Says why no table would take the command.
    package static func validate(_ command: AccessCommand) -> AccessRefusal? {
        let name = command.name
        guard Principal.isName(name.utf8), name != Principal.adminName, name != Principal.defaultName else {
            return .badName
        }
        switch command {
        case .create(_, let token, _, _, _) where token.digest.count != TokenRecord.digestBytes: return .tokenTaken
        case .create(_, _, let grants?, _, _), .update(_, let grants?, _):
            return (1...Principal.maxGrants).contains(grants.count) ? nil : .badGrants
        case .revoke(_, let id?): return id.utf8.count == 8 ? nil : .noToken
        case .create, .update, .revoke: return nil
        }
    }

    /// A refused command changes nothing.
    package mutating func apply(_ command: AccessCommand) -> AccessResponse {
        if let refusal = Self.validate(command) { return .refused(refusal) }
        let place = partitionPoint(to: table.principals.count) { table.principals[$0].name < command.name }
        let old = table.principals[place...].prefix(1).first { $0.name == command.name }
        let new: Principal?
        do { new = try result(of: command, on: old) } catch { return .refused(error) }
        let (gone, added) = (Self.weigh(old), Self.weigh(new))
        guard bytes - gone.bytes + added.bytes <= Self.maxBytes,
            old != nil || table.principals.count < Self.maxPrincipals
        else { return .refused(.tableFull) }
        if old != nil { table.principals.remove(at: place) }
        if let new { table.principals.insert(new, at: place) }
        bytes += added.bytes - gone.bytes
        hashes &+= added.hash &- gone.hash
        table.version += 1
        return .changed(version: table.version)
    }

    private func result(of command: AccessCommand, on old: Principal?) throws(AccessRefusal) -> Principal? {
        switch command {
        case .create(let name, let token, let grants, let limits, let now):
            guard let grants = grants ?? old?.grants else { throw .badGrants }
            var principal = old ?? Principal(name: name, grants: grants, limits: limits)
            guard grants.allSatisfy(principal.grants.contains), principal.grants.allSatisfy(grants.contains),
                principal.limits == limits.completed(from: principal.limits)
            else { throw .differs }
            principal.tokens.removeAll { $0.expiresAt ?? .max < now }
            guard !principal.tokens.contains(where: { $0.id == token.id }) else { throw .tokenTaken }
            for other in table.principals where other.name != name {
                guard !other.tokens.contains(where: { $0.digest == token.digest }) else { throw .tokenTaken }
            }
            guard principal.tokens.count < Principal.maxTokens else { throw .tooManyTokens }
            principal.tokens.append(token)
            return principal
        case .update(_, let grants, let limits):
            guard var principal = old else { throw .noPrincipal }
            principal.grants = grants ?? principal.grants
            principal.limits = limits.completed(from: principal.limits)
            return principal
        case .revoke(_, let id):
            guard var principal = old else { throw .noPrincipal }
            guard let id else { return nil }
            guard let place = principal.tokens.firstIndex(where: { $0.id == id }) else { throw .noToken }
            principal.tokens.remove(at: place)
            return principal
        }
    }

    private static func weigh(_ principal: Principal?) -> (bytes: Int, hash: UInt64) {
        guard let principal else { return (0, 0) }
        var writer = ByteWriter()
        writer.put(principal)
        return (writer.count, StableHash.mix(StableHash.fnv1a(writer.bytes)))
    }
}

extension AccessState: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(table) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        table = try reader.read()
        for weight in table.principals.map(Self.weigh) {
            bytes += weight.bytes
            hashes &+= weight.hash
        }
        guard bytes <= Self.maxBytes else { throw .limitExceeded(what: "principals") }
    }
}

extension Principal.Limits {
    fileprivate func completed(from old: Self) -> Self {
        Self(
            operations: operations ?? old.operations,
            bytes: bytes ?? old.bytes,
            connections: connections ?? old.connections
        )
    }
}

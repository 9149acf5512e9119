// SPDX-License-Identifier: Apache-2.0

/// None of the verbs implies another.
package enum Verb: String, Sendable, CaseIterable {
    case read, write, admin
}

package enum Service: String, Sendable, CaseIterable {
    case cache, queue, lock, node, channel

    func word(_ database: Int?) -> String {
        database == 0 ? rawValue : "\(rawValue)/\(database.map(String.init) ?? "*")"
    }
}

/// What an operation demands of its caller. The name of a lock is `namespace/name`.
package struct Permission: Sendable, Equatable, CustomStringConvertible {
    package enum Extent: Sendable {
        case exact
        /// The caller needs the verb for every name with this prefix.
        case every
        /// The caller needs the verb for at least one name with this prefix.
        case some
    }

    package let verb: Verb
    /// The service, or nil if only the grant `all` gives the permission.
    package let service: Service?
    package let name: [UInt8]
    package let extent: Extent
    /// The cache's database, or nil for every one. Other services have 0.
    package let database: Int?

    package static let all: Permission = Permission(.admin, nil, [], .every)

    package init(_ verb: Verb, _ service: Service?, _ name: [UInt8], _ extent: Extent = .exact, database: Int? = 0) {
        self.verb = verb
        self.service = service
        self.name = name
        self.extent = extent
        self.database = database
    }

    /// The text of a grant that would give the permission.
    package var description: String {
        guard let service else { return "all" }
        return "\(verb.rawValue) \(service.word(database)):\(String(decoding: name, as: UTF8.self))"
            + (extent == .exact ? "" : "*")
    }
}

// SPDX-License-Identifier: Apache-2.0

/// A grant is `verbs service:name`, such as `read,write queue:orders.*`, or `all`. The service `cache` is database 0,
/// `cache/1` is database 1, and `cache/*` is every database.
package struct Grant: Sendable, Equatable, CustomStringConvertible {
    package struct Mistake: Error, Equatable {
        package let reason: String
    }

    package static let maxBytes: Int = 512
    package static let databases = 0..<16
    package static let all: Grant = Grant()

    package private(set) var verbs: [Verb] = Verb.allCases
    /// The service, or nil in the grant `all`.
    package private(set) var service: Service?
    /// The database, or nil for every one.
    package private(set) var database: Int?
    package private(set) var name: [UInt8] = []
    package private(set) var isPrefix: Bool = true

    private init() {}

    package init(_ text: String) throws(Mistake) {
        if text == "all" { return }
        let bytes = Array(text.utf8)
        guard bytes.count <= Self.maxBytes else { throw Mistake(reason: "it has more than \(Self.maxBytes) bytes") }
        guard let colon = bytes.firstIndex(of: UInt8(ascii: ":")) else {
            throw Mistake(reason: "it is neither 'all' nor like 'read,write queue:orders.*'")
        }
        var words = String(decoding: bytes[..<colon], as: UTF8.self).split { $0 == " " || $0 == "," }.map(String.init)
        let parts = (words.popLast() ?? "").split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        service = Service(rawValue: String(parts[0]))
        database = parts.count == 1 ? 0 : Self.databases.first { String($0) == parts[1] }
        guard parts.count == 1 || service == .cache && (database != nil || parts[1] == "*") else {
            throw Mistake(reason: "a database is named as in 'cache/1:' with 0 to 15, or as in 'cache/*:'")
        }
        guard service != nil else { throw Mistake(reason: "its service must be cache, channel, queue, lock or node") }
        guard !words.isEmpty, words.allSatisfy({ Verb(rawValue: $0) != nil }) else {
            throw Mistake(reason: "its verbs must be some of read, write and admin")
        }
        verbs.removeAll { !words.contains($0.rawValue) }
        name = Array(bytes[(colon + 1)...])
        guard !name.isEmpty else { throw Mistake(reason: "it has no name; a star stands for every name") }
        isPrefix = name.last == UInt8(ascii: "*")
        if isPrefix { name.removeLast() }
        guard !name.contains(UInt8(ascii: "*")) else { throw Mistake(reason: "a star may stand only at its end") }
        guard service != .node || name.isEmpty else { throw Mistake(reason: "a grant for nodes ends with 'node:*'") }
        guard service != .lock || isPrefix || name.contains(UInt8(ascii: "/")) else {
            throw Mistake(reason: "a lock is named with its namespace, as in 'lock:default/invoices'")
        }
    }

    package func meets(_ permission: Permission) -> Bool {
        guard let service else { return true }
        guard service == permission.service, verbs.contains(permission.verb),
            database == nil || database == permission.database
        else { return false }
        if isPrefix, permission.name.starts(with: name) { return true }
        switch permission.extent {
        case .exact: return permission.name == name
        case .every: return false
        case .some: return name.starts(with: permission.name)
        }
    }

    /// Returns whether the others together allow all that this one does.
    package func isWithin(_ others: [Grant]) -> Bool {
        guard let service else { return others.contains(.all) }
        return verbs.allSatisfy { verb in
            others.contains {
                $0.meets(Permission(verb, service, name, isPrefix ? .every : .exact, database: database))
            }
        }
    }

    package var description: String {
        guard let service else { return "all" }
        return "\(verbs.map(\.rawValue).joined(separator: ",")) \(service.word(database)):"
            + String(decoding: name, as: UTF8.self) + (isPrefix ? "*" : "")
    }
}

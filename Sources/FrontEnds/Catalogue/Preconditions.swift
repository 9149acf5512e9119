// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineFormats
package import SynclineServices

/// The conditions in the header fields of a request (RFC 9110 section 13).
package struct Preconditions: Sendable {
    package var match: String?
    package var noneMatch: String?
    /// Whether the request has If-Unmodified-Since.
    private var hasDate: Bool

    package init(match: String? = nil, noneMatch: String? = nil, hasDate: Bool = false) {
        (self.match, self.noneMatch, self.hasDate) = (match, noneMatch, hasDate)
    }

    /// A tag that cannot be one of our versions matches nothing.
    func ofWrite() throws(Problem) -> CacheCondition {
        if let noneMatch {
            guard match == nil else { throw Problem(.badRequest, "If-Match and If-None-Match exclude each other here") }
            if try EntityTags(noneMatch) == .any { return .absent }
            throw Problem(.badRequest, "a write accepts only * in If-None-Match")
        }
        guard let match else { return .always }
        guard case .tags(let tags) = try EntityTags(match) else { return .present }
        guard tags.count == 1 else { throw Problem(.badRequest, "a write takes one tag in If-Match") }
        guard !tags[0].isWeak, let version = CacheVersion(tags[0].text) else { throw Self.failed(nil) }
        return .version(version)
    }

    func ofRemoval() throws(Problem) -> CacheCondition {
        if noneMatch == nil { return try ofWrite() }
        throw Problem(.badRequest, "DELETE takes no If-None-Match; use If-Match with the ETag of the value to remove")
    }

    /// A client would believe that a condition held if it were ignored.
    package func check(isAboutValue: Bool, isRead: Bool) throws(Problem) {
        guard !hasDate || isRead || match != nil else {
            throw Problem(.badRequest, "nothing here has a date for If-Unmodified-Since, so nothing was done")
        }
        // What has no tag differs from every copy that a reader has.
        if isAboutValue || match == nil && (noneMatch == nil || isRead && noneMatch != "*") { return }
        throw Problem(.badRequest, "If-Match and If-None-Match are for GET, PUT and DELETE of a key; nothing was done")
    }

    /// Tells whether the client of a read already has this version.
    func isUnchanged(_ version: CacheVersion) throws(Problem) -> Bool {
        if let match, try !EntityTags(match).matches(version, isWeakEnough: false) { throw Self.failed(version) }
        guard let noneMatch else { return false }
        return try EntityTags(noneMatch).matches(version, isWeakEnough: true)
    }

    static func failed(_ version: CacheVersion?) -> Problem {
        let detail = "the key does not satisfy If-Match or If-None-Match; nothing was changed, read it again"
        return Problem(.conditionFailed, detail, evidence: version.map { .members([.init("version", $0.json)]) })
    }
}

extension CacheVersion {
    var entityTag: (String, String) { ("ETag", "\"\(self)\"") }
}

/// The value of If-Match or If-None-Match.
enum EntityTags: Equatable {
    struct Tag: Equatable {
        var text: String
        var isWeak: Bool
    }

    case any
    case tags([Tag])

    init(_ field: String) throws(Problem) {
        var rest = Substring(field)
        var tags: [Tag] = []
        while true {
            rest = rest.drop { $0 == " " || $0 == "\t" || $0 == "," }
            guard let first = rest.first else { break }
            if first == "*", tags.isEmpty, rest.dropFirst().allSatisfy({ $0 == " " || $0 == "\t" }) {
                self = .any
                return
            }
            let isWeak = rest.hasPrefix("W/")
            if isWeak { rest = rest.dropFirst(2) }
            guard rest.first == "\"", let end = rest.dropFirst().firstIndex(of: "\"") else {
                throw Problem(.badRequest, "an entity tag must be in quotes, as ETag shows it: \"1205\"")
            }
            tags.append(Tag(text: String(rest[rest.index(after: rest.startIndex)..<end]), isWeak: isWeak))
            rest = rest[rest.index(after: end)...]
        }
        guard !tags.isEmpty else { throw Problem(.badRequest, "If-Match and If-None-Match need a tag or *") }
        self = .tags(tags)
    }

    func matches(_ version: CacheVersion, isWeakEnough: Bool) -> Bool {
        switch self {
        case .any: true
        case .tags(let tags): tags.contains { $0.text == version.description && (isWeakEnough || !$0.isWeak) }
        }
    }
}

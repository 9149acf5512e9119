// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclineQueueCore
import SynclineServices

/// The rules of a queue's tags, which are its labels behind a prefix.
private enum Tags {
    static let prefix = "tag:"
    static let maxCount = 50
    static let tooMany = SQSError(.invalidValue, "A queue may have at most \(maxCount) Tags.")

    static func all(in labels: QueueLabels) -> Fields {
        labels.entries.filter { $0.name.utf8.starts(with: prefix.utf8) }.map {
            JSONValue.Member(String(Substring($0.name.utf8.dropFirst(prefix.utf8.count))), .string($0.value))
        }
    }

    static func label(_ key: String) throws -> String {
        guard (1...128).contains(key.unicodeScalars.count), key.isXMLText else {
            throw SQSError.invalid("The key of a tag", mustBe: "a text of 1 to 128 characters")
        }
        return prefix + key
    }
}

extension Parameters {
    func tags(_ name: String) throws -> QueueLabels {
        let tags = try texts(name)
        guard tags.count <= Tags.maxCount else { throw Tags.tooMany }
        var labels = QueueLabels()
        for (key, value) in tags {
            guard value.unicodeScalars.count <= 256, value.isXMLText else {
                throw SQSError.invalid("The value of a tag", mustBe: "a text of at most 256 characters")
            }
            labels[try Tags.label(key)] = value
        }
        return labels
    }
}

extension SQSCall {
    func listTags(_ parameters: Parameters) async throws -> Fields {
        Fields(("Tags", JSONValue.object(Tags.all(in: try await view(of: parameters.queue()).labels)).unlessEmpty))
    }

    /// Concurrent requests can pass the count together. The core's limit of labels still holds then.
    func tag(_ parameters: Parameters) async throws {
        let queue = try parameters.queue()
        var amendment = QueueAmendment()
        amendment.labels = try parameters.tags("Tags")
        guard !amendment.labels.entries.isEmpty else { throw SQSError.missing("Tags") }
        try require(.amend(queue, amendment))
        let labels = try await view(of: queue).labels
        let added = amendment.labels.entries.count { labels[$0.name] == nil }
        guard Tags.all(in: labels).count + added <= Tags.maxCount else { throw Tags.tooMany }
        try await perform(.amend(queue, amendment))
    }

    func untag(_ parameters: Parameters) async throws {
        var amendment = QueueAmendment()
        amendment.removedLabels = try parameters.names("TagKeys").map(Tags.label)
        guard !amendment.removedLabels.isEmpty else { throw SQSError.missing("TagKeys") }
        guard amendment.removedLabels.count <= Tags.maxCount else { throw Tags.tooMany }
        try await perform(.amend(parameters.queue(), amendment))
    }
}

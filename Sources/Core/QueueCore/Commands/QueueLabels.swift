// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

package struct QueueLabel: FieldList, Sendable, Equatable {
    package static let vacant = Self(name: "", value: "")

    package var name: String
    package var value: String

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&name)
        try coder.field(&value)
    }
}

/// Texts that a front end keeps with a queue, and that the core does not interpret.
package struct QueueLabels: FieldList, Sendable, Equatable, ExpressibleByDictionaryLiteral {
    package static let vacant = Self()
    static let maxCount = 96
    static let maxBytes = 32 << 10

    /// The labels in the order of their names' bytes, which no version of Unicode changes.
    package private(set) var entries: [QueueLabel] = []

    package init() {}

    package init(dictionaryLiteral labels: (String, String)...) {
        for (name, value) in labels { self[name] = value }
    }

    package subscript(name: String) -> String? {
        get { entries.first { Name($0.name) == Name(name) }?.value }
        set {
            entries.removeAll { Name($0.name) == Name(name) }
            guard let newValue else { return }
            let place = entries.firstIndex { Name(name) < Name($0.name) } ?? entries.count
            entries.insert(QueueLabel(name: name, value: newValue), at: place)
        }
    }

    var bytes: Int { entries.reduce(0) { $0 + $1.name.utf8.count + $1.value.utf8.count } }

    var refusal: QueueError? {
        entries.count <= Self.maxCount && bytes <= Self.maxBytes
            ? nil : .limit("labels of a queue: \(Self.maxCount) in \(Self.maxBytes) bytes")
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) { try coder.field(&entries) }
}

/// A change of single settings and labels, which leaves concurrent changes of the others in place.
package struct QueueAmendment: FieldList, Sendable, Equatable {
    package static let vacant = Self()

    package var leaseMilliseconds: UInt64?
    package var maxAttempts: UInt64?
    package var deadLetter: Name?
    package var ttlMilliseconds: UInt64?
    package var labels = QueueLabels()
    package var removedLabels: [String] = []

    package init() {}

    package var withoutLabels: Self {
        var rest = self
        (rest.labels, rest.removedLabels) = (QueueLabels(), [])
        return rest
    }

    package func applied(to settings: QueueSettings) -> QueueSettings {
        var changed = settings
        changed.leaseMilliseconds = leaseMilliseconds ?? settings.leaseMilliseconds
        changed.maxAttempts = maxAttempts ?? settings.maxAttempts
        changed.deadLetter = deadLetter ?? settings.deadLetter
        changed.ttlMilliseconds = ttlMilliseconds ?? settings.ttlMilliseconds
        return changed
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&leaseMilliseconds)
        try coder.field(&maxAttempts)
        try coder.field(&deadLetter)
        try coder.field(&ttlMilliseconds)
        try coder.field(&labels)
        try coder.field(&removedLabels)
    }
}

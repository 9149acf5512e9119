// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePrimitives
import SynclineQueueCore

/// The attribute that names a queue's dead-letter queue.
struct RedrivePolicy: Equatable {
    private static let targetKey = "deadLetterTargetArn"
    private static let countKey = "maxReceiveCount"
    static let wrongTarget = SQSError.invalid(
        "The \(targetKey) of RedrivePolicy",
        mustBe: "that of another queue that exists and is of the same kind"
    )

    let target: Name
    let receives: UInt64

    /// Returns nil for settings that SQS cannot express.
    init?(_ settings: QueueSettings) {
        guard settings.deadLetter.isSQSName, settings.maxAttempts > 0 else { return nil }
        target = settings.deadLetter
        receives = settings.maxAttempts
    }

    init(_ text: String) throws {
        let policy = try Parameters(policy: .redrivePolicy, text, keys: [Self.targetKey, Self.countKey])
        let counts: ClosedRange<UInt64> = 1...1_000
        do { receives = try policy.number(Self.countKey, counts) ?? 10 } catch {
            throw SQSError.invalid("The \(Self.countKey) of RedrivePolicy", mustBe: counts.rule)
        }
        guard let named = try? policy.queue(Self.targetKey) else { throw Self.wrongTarget }
        target = named
    }

    /// Returns the text that was given, unless it has no ARN or a native client has changed the settings since.
    func text(given: String?, at site: Site) -> String {
        if let given, given.contains("arn:"), (try? Self(given)) == self { return given }
        return JSONValue.object((Self.targetKey, .string(site.arn(of: target))), (Self.countKey, .number(receives)))
            .text
    }
}

/// The attribute that says which queues may name this one in their redrive policies.
struct RedriveAllowPolicy: Equatable {
    /// The queues that may, or nil for all.
    private let sources: Set<Name>?

    init(_ text: String) throws {
        let policy = try Parameters(policy: .redriveAllowPolicy, text, keys: ["redrivePermission", "sourceQueueArns"])
        let addresses = try policy.names("sourceQueueArns")
        let named = addresses.compactMap { Name(address: $0) }
        switch (try policy.text("redrivePermission"), addresses.count) {
        case ("allowAll", 0): sources = nil
        case ("denyAll", 0): sources = []
        case ("byQueue", 1...10) where named.count == addresses.count: sources = Set(named)
        default:
            throw SQSError.invalid(
                "The redrivePermission of RedriveAllowPolicy",
                mustBe: "allowAll, denyAll, or byQueue with the ARNs of 1 to 10 queues in sourceQueueArns"
            )
        }
    }

    init?(of view: QueueView) {
        try? self.init(view.labels[QueueAttribute.redriveAllowPolicy.rawValue] ?? "")
    }

    func allows(_ source: Name) -> Bool { sources?.contains(source) ?? true }
}

extension Parameters {
    fileprivate init(policy attribute: QueueAttribute, _ text: String, keys: [String]) throws {
        guard text.utf8.count <= 4_096, let members = (try? JSONParser.parse(text))?.members,
            members.allSatisfy({ keys.contains($0.name) })
        else {
            throw SQSError.invalid(
                attribute.rawValue,
                mustBe: "a JSON object with \(keys.joined(separator: " and ")), of at most 4096 bytes"
            )
        }
        self.init(members)
    }
}

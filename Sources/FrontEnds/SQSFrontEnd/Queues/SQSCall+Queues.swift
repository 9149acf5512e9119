// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePrimitives
import SynclineQueueCore
import SynclineServices

extension SQSCall {
    private static let pageLength: UInt64 = 1_000

    func createQueue(_ parameters: Parameters) async throws -> Fields {
        guard let text = try parameters.text("QueueName") else { throw SQSError.missing("QueueName") }
        let queue = Name(text)
        guard queue.isSQSName else {
            throw SQSError.invalid(
                "QueueName",
                mustBe: "1 to 80 letters, digits, - and _, including .fifo at the end for a FIFO queue"
            )
        }
        let change = try attributes(parameters, of: queue)
        guard !queue.isFIFO || change.named.contains(.fifoQueue) else { throw AttributeChange.wrongKind }
        var wanted = QueueView(name: queue, settings: QueueSettings())
        (wanted.settings.maxAttempts, wanted.settings.ttlMilliseconds) = (0, 345_600_000)
        if queue.isFIFO { wanted.settings.perKey = Self.receiveCounts.upperBound }
        wanted.labels = try parameters.tags(parameters["tags"] == nil ? "Tags" : "tags")
        wanted = change.applied(to: wanted)
        let created = QueueAttribute.createdTimestamp.rawValue
        wanted.labels[created] = wanted.labels[QueueAttribute.lastModifiedTimestamp.rawValue]
        let creation = QueueOperation.create(queue, wanted.settings, wanted.labels)
        // Workers create their queue at every start, often without the grant to do so.
        var found = may(.describe(queue)) ? try await find(queue) : nil
        if found == nil || found?.labels[created] == nil && may(creation) {
            try require(creation)
            wanted.settings.perKey = found?.settings.perKey ?? wanted.settings.perKey
            var adopted = wanted
            adopted.settings.lanes = found?.settings.lanes ?? 1
            try await check(change, leaving: adopted)
            if case .stats(let view) = try await self.change(.create(queue, wanted.settings, wanted.labels)) {
                found = view
            }
        }
        guard let found else { throw Problem.unanswered }
        let changed = change.applied(to: found)
        if let other = change.named.first(where: { differs($0, between: found, and: changed) }) {
            throw SQSError(
                .nameExists,
                "A queue already exists with the same name and a different value for attribute \(other.rawValue).",
                cause: .exists
            )
        }
        return Fields(("QueueUrl", site.url(of: queue)))
    }

    func getQueueURL(_ parameters: Parameters) async throws -> Fields {
        let queue = Name(try parameters.required("QueueName"))
        guard queue.isSQSName else { throw SQSError.noQueue(queue.text) }
        return Fields(("QueueUrl", site.url(of: try await view(of: queue).name)))
    }

    func getAttributes(_ parameters: Parameters) async throws -> Fields {
        let names = try parameters.names("AttributeNames")
        let wanted = try Set(names.flatMap { $0 == "All" ? QueueAttribute.allCases : [try QueueAttribute(named: $0)] })
        let view = try await view(of: parameters.queue())
        let values: Fields = QueueAttribute.allCases.filter(wanted.contains).flatMap {
            Fields(($0.rawValue, .text(value($0, in: view))))
        }
        return Fields(("Attributes", JSONValue.object(values).unlessEmpty))
    }

    func setAttributes(_ parameters: Parameters) async throws {
        let queue = try parameters.queue()
        let change = try attributes(parameters, of: queue)
        guard parameters["Attributes"] != nil else { throw SQSError.missing("Attributes") }
        try require(.amend(queue, change.amendment))
        try await check(change, leaving: change.applied(to: view(of: queue)))
        try await self.change(.amend(queue, change.amendment))
    }

    private func value(_ attribute: QueueAttribute, in view: QueueView) -> String? {
        if attribute == .sqsManagedSseEnabled, !services.configuration.isVolumeEncrypted { return "false" }
        return attribute.value(in: view, at: site, limit: services.configuration.messageBytes)
    }

    private func differs(_ attribute: QueueAttribute, between one: QueueView, and other: QueueView) -> Bool {
        switch attribute {
        case .redrivePolicy: RedrivePolicy(one.settings) != RedrivePolicy(other.settings)
        case .redriveAllowPolicy: RedriveAllowPolicy(of: one) != RedriveAllowPolicy(of: other)
        default: value(attribute, in: one) != value(attribute, in: other)
        }
    }

    private func attributes(_ parameters: Parameters, of queue: Name) throws -> AttributeChange {
        let change = try AttributeChange(parameters, of: queue)
        if change.amendment.labels[QueueAttribute.sqsManagedSseEnabled.rawValue] == "true",
            !services.configuration.isVolumeEncrypted
        {
            throw SQSError(
                .unsupported,
                "SqsManagedSseEnabled needs the data directories on an encrypted volume; "
                    + "declare that with the setting encrypted-volume."
            )
        }
        return change
    }

    private func check(_ change: AttributeChange, leaving view: QueueView) async throws {
        if value(.fifoThroughputLimit, in: view) == "perMessageGroupId", value(.deduplicationScope, in: view) == "queue"
        {
            throw SQSError(.attributeValue, "FifoThroughputLimit must be perQueue while DeduplicationScope is queue.")
        }
        if view.settings.lanes > 1, change.amendment.labels[QueueAttribute.deduplicationScope.rawValue] == "queue" {
            throw SQSError(.attributeValue, "DeduplicationScope must be messageGroup in a queue of several lanes.")
        }
        guard let name = change.target else { return }
        guard let target = try await find(name) else {
            throw RedrivePolicy.wrongTarget.led(by: "Dead letter target does not exist")
        }
        guard RedriveAllowPolicy(of: target)?.allows(view.name) != false else {
            throw SQSError(
                .invalidValue,
                "The RedriveAllowPolicy of '\(name)' does not let '\(view.name)' name it in a RedrivePolicy."
            )
        }
    }

    // MARK: Lists

    func listQueues(_ parameters: Parameters) async throws -> Fields {
        // No name has more than 80 bytes, so the rest of a longer prefix changes nothing.
        let prefix = String((try parameters.text("QueueNamePrefix") ?? "").unicodeScalars.prefix(81))
        let page = try await page(parameters, prefix: prefix) { _ in true }
        return Fields(("QueueUrls", page.urls.unlessEmpty), ("NextToken", .text(page.token)))
    }

    func listSources(_ parameters: Parameters) async throws -> Fields {
        let target = try await view(of: parameters.queue()).name
        let page = try await page(parameters, prefix: "") { $0.settings.deadLetter == target }
        return Fields(("queueUrls", page.urls), ("NextToken", .text(page.token)))
    }

    private func page(_ parameters: Parameters, prefix: String, showing isShown: (QueueView) -> Bool) async throws -> (
        urls: JSONValue, token: String?
    ) {
        let asked = try parameters.number("MaxResults", 1...Self.pageLength)
        let limit = Int(asked ?? Self.pageLength)
        let last = Base64.decode(try parameters.text("NextToken") ?? "").map {
            Name(String(decoding: $0, as: UTF8.self))
        }
        guard var after = last, after == "" || after.isSQSName else {
            throw SQSError.invalid("NextToken", mustBe: "that of an earlier answer")
        }
        var names: [Name] = []
        var least = 1
        repeat {
            // One more than the page tells whether another follows. Queues that are left out make the steps grow.
            let wanted = max(limit + 1 - names.count, least)
            least = min(4 * least, QueueLimits.pageEntries)
            let result = try await perform(.listUsable(prefix: prefix, after: after, limit: wanted))
            guard case .list(let views, let next) = result else { throw Problem.unanswered }
            names += views.filter { $0.name.isSQSName && isShown($0) }.map(\.name)
            after = next
        } while after != "" && names.count <= limit
        let token = asked != nil && names.count > limit ? Base64.encode(Array(names[limit - 1].text.utf8)) : nil
        return (.array(names.prefix(limit).map(site.url)), token)
    }
}

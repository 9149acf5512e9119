// SPDX-License-Identifier: Apache-2.0
import SynclineFormats

/// The entries of a batch that are still good, and the refusals of the others. A single request is a batch of one,
/// whose refusal is thrown.
struct Batch<Item: Sendable> {
    private static var maxEntries: Int { 10 }

    private(set) var items: [Item] = []
    /// The ids of `items`, or nil for a single request.
    private var ids: [String]?
    private var failed: [JSONValue] = []

    /// Returns what `transform` makes of each item, and moves those for which it throws to the refusals.
    func map<Next>(_ transform: (_ place: Int, Item) throws -> Next) throws -> Batch<Next> {
        guard let ids else { return Batch<Next>(items: [try transform(0, items[0])], ids: nil, failed: []) }
        var next = Batch<Next>(items: [], ids: [], failed: failed)
        next.items.reserveCapacity(ids.count)
        next.ids?.reserveCapacity(ids.count)
        for (place, id) in ids.enumerated() {
            do {
                next.items.append(try transform(place, items[place]))
                next.ids?.append(id)
            } catch {
                let error = SQSError(error)
                next.failed.append(
                    .object(
                        ("Id", .string(id)),
                        ("SenderFault", .bool(error.status < 500)),
                        ("Code", .string(error.code)),
                        ("Message", .string(error.message))
                    )
                )
            }
        }
        return next
    }
}

extension Batch<Parameters> {
    init(_ parameters: Parameters, isBatch: Bool) throws {
        self.init(items: [parameters], ids: nil, failed: [])
        guard isBatch else { return }
        let entries = try parameters.list("Entries")
        guard (1...Self.maxEntries).contains(entries.count) else {
            throw SQSError(
                entries.isEmpty ? .emptyBatch : .tooManyEntries,
                "A batch must have 1 to \(Self.maxEntries) Entries."
            )
        }
        items = try entries.map { try Parameters($0, as: "Each of Entries") }
        var ids: [String] = []
        ids.reserveCapacity(items.count)
        for item in items {
            guard let id = try item.text("Id") else { throw SQSError.missing("Id") }
            guard id[...].isPlainName else {
                throw SQSError(.invalidID, "The Id of an entry must be 1 to 80 letters, digits, - and _.")
            }
            guard !ids.contains(id) else { throw SQSError(.equalIDs, "Two entries have the Id '\(id)'.") }
            ids.append(id)
        }
        self.ids = ids
    }
}

extension Batch<Fields> {
    var answer: Fields? {
        guard let ids else { return items[0].isEmpty ? nil : items[0] }
        let successful = zip(ids, items).map { JSONValue.object([JSONValue.Member("Id", .string($0))] + $1) }
        return Fields(("Successful", .array(successful)), ("Failed", .array(failed)))
    }
}

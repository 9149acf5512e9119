// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineClient

/// The connections to one database of one side. There are as many as tasks use at once.
final class LinkPool: Sendable {
    private static let maxRetries = 5
    private static let pageKeys = 2_048

    /// What a sentence calls the side.
    let name: String
    private let database: Int
    private let open: @Sendable (_ attempt: Int) async throws -> ImportLink
    private let idle = Mutex<[ImportLink]>([])

    init(name: String, database: Int, open: @escaping @Sendable (_ attempt: Int) async throws -> ImportLink) {
        self.name = name
        self.database = database
        self.open = open
    }

    /// After a passing failure `body` begins anew on a new connection, so an election does not end a long import.
    @discardableResult
    func withLink<Value>(attempt: Int = 0, _ body: (ImportLink) async throws -> Value) async throws -> Value {
        do {
            let link = try await take(attempt: attempt)
            do {
                let value = try await body(link)
                idle.withLock { $0.append(link) }
                return value
            } catch  where !Self.isPassing(error) {
                idle.withLock { $0.append(link) }
                throw error
            }
        } catch  where Self.isPassing(error) && attempt < Self.maxRetries {
            // The others probably lead to the same node.
            idle.withLock { $0 = [] }
            try await Task.sleep(for: .seconds(1))
            return try await withLink(attempt: attempt + 1, body)
        }
    }

    func forEachPageOfKeys(_ body: (RedisWords) async throws -> Void) async throws {
        var cursor: String? = "0"
        while let place = cursor {
            let page = try await withLink { try await $0.scan("SCAN", from: place, count: Self.pageKeys) }
            if !page.words.isEmpty { try await body(page.words) }
            cursor = page.next
        }
    }

    private func take(attempt: Int) async throws -> ImportLink {
        if attempt == 0, let link = idle.withLock({ $0.popLast() }) { return link }
        let link = try await open(attempt)
        if database != 0 { try await link.ask("SELECT \(database)") }
        return link
    }

    private static func isPassing(_ error: any Error) -> Bool {
        error is RedisPipeline.Failure || (error as? ImportRefusal)?.isPassing == true
    }
}

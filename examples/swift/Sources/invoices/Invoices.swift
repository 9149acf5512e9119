// SPDX-License-Identifier: Apache-2.0
import Foundation
import SynclineClient

/// Publishes the orders that its arguments name, and then writes one invoice for each order in the queue.
@main
struct Invoices {
    let client: SynclineClient
    let session: Session

    static func main() async {
        do {
            let client = try SynclineClient(environment: ProcessInfo.processInfo.environment)
            // The client renews the session. If this process dies, the session expires and its locks are freed.
            let session = try await client.openSession(ttl: .seconds(10), label: "invoices")
            try await Invoices(client: client, session: session).run(orders: CommandLine.arguments.dropFirst())
            try await session.close()
            await client.close()
        } catch {
            FileHandle.standardError.write(Data("invoices: \(error)\n".utf8))
            exit(EXIT_FAILURE)
        }
    }

    func run(orders: some Sequence<String>) async throws {
        let queue = client.queue("example.orders")
        for order in orders { try await queue.publish(order) }

        // A worker that never ends would write `for try await message in queue.messages()`.
        while let message = try await queue.receive().first {
            guard let order = message.text.flatMap({ Int($0) }) else {
                // Another attempt would not help, so the message becomes a dead letter at once.
                try await message.reject(reason: "The order is not a number.")
                continue
            }
            print(try await writeInvoice(for: order) ? "Order \(order) is invoiced." : "Order \(order) is a repeat.")
            // The ack comes last, so that another worker gets the order if this one dies.
            try await message.ack()
        }
    }

    /// Returns false if the order has an invoice already, because a message can arrive more than once.
    func writeInvoice(for order: Int) async throws -> Bool {
        let name = "example.invoice.\(order)"
        return try await session.withLock(name, wait: .upTo(.seconds(10))) { grant in
            if try await client.cache.exists(name) { return false }
            var options = Cache.SetOptions()
            options.ttl = .seconds(3600)
            // The cache refuses the write if this process was paused for so long that it has lost the lock.
            options.lock = grant
            return try await client.cache.set(name, "Invoice for order \(order)", options)
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineRESP

/// What `syncline queue restore` needs beside declarations and publishes.
extension Queue {
    package func labels() async throws(SynclineError) -> [String: String] {
        let pairs = Reply.headers(try await call(Command("QUEUE.LABELS", name)))
        return Dictionary(pairs.map { ($0.name, $0.text ?? "") }) { $1 }
    }

    package func restore(labels: [String: String]) async throws(SynclineError) {
        for (label, value) in labels { _ = try await call(Command("QUEUE.RESTORELABELS", name, "LABEL", label, value)) }
    }

    /// None is sent again, because only its id could show a repetition, and the queue may remember no ids.
    /// - Parameter letters: Each message with the options of `QUEUE.RESTORELETTER` that describe its death.
    package func restore(letters: [(message: OutgoingMessage, death: [String])]) async -> [Result<Void, SynclineError>]
    {
        let commands = letters.map { letter in
            letter.death.reduce(command("QUEUE.RESTORELETTER", storing: letter.message)) { $0.appending($1) }
        }
        return await client.queues.call(commands, repeatable: .no).map { $0.map { _ in } }
    }
}

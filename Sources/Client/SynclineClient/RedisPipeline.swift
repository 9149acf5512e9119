// SPDX-License-Identifier: Apache-2.0
import NIOCore
package import SynclineRESP

/// A connection that sends any commands of Redis as they are, in RESP2, and repeats none.
package final class RedisPipeline: Sendable {
    package struct Failure: Error {
        package let message: String
    }

    private static let timeout = Duration.seconds(60)
    private let connection: Connection

    package init(to endpoint: Endpoint) async throws(Failure) {
        do {
            connection = try await Connection.open(to: endpoint, token: nil, timeout: .seconds(5), greets: false)
        } catch {
            throw Failure(message: error.message)
        }
    }

    deinit { connection.close() }

    /// Returns the answers, among which may be errors.
    package func send(_ commands: [[[UInt8]]]) async throws(Failure) -> [RESPValue] {
        let pending = commands.map { words in
            var command = Command()
            for word in words { command.append(bytes: word) }
            return connection.enqueue(command.encoded(), timeout: Self.timeout)
        }
        var answers: [RESPValue] = []
        do {
            for answer in pending { answers.append(try await answer.get()) }
        } catch {
            throw Failure(message: "\(connection.endpoint): \(ConnectionFailure.from(error).message)")
        }
        return answers
    }
}

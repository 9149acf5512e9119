// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport

struct CacheReseal: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reseal",
        abstract: "Rewrite the sealed values with the first key of cache-keys, so that the others can be removed.",
        discussion: """
            Every node must answer and have the same keys and prefixes. If the addresses that the nodes announce \
            cannot be reached from here, name each node with --http. Clients can go on working meanwhile.
            """
    )

    private static let maxPasses = 5
    private static let maxTries = 5
    private static let maxProblems = 16

    @OptionGroup var http: HTTPOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        try await Failure.reporting {
            let addresses = try http.addresses(connection)
            let (address, before) = try await SealingStatus.agreed(at: addresses)
            var (pass, resealed) = (Tally(), 0)
            // A write that was encrypted with the old key may land behind the walk, so only an idle pass ends the work.
            for _ in 0..<Self.maxPasses {
                pass = try await walk(address)
                resealed += pass.resealed
                if pass.resealed == 0 { break }
            }
            // Beneath a volatile value, the log may still hold one with the old key, which a crash would bring back.
            _ = try await post("/v1/cache/flush", #"{"all": true}"#, address)
            guard pass.resealed == 0, try await SealingStatus.agreed(at: addresses).status.sealing == before.sealing
            else {
                let message = "the nodes did not keep to one set of keys while the values were resealed"
                throw HTTPError(message: message, remedy: "keep all keys, and run this command again")
            }
            pass.resealed = resealed
            let done = "\(counted(resealed, "value", were: "resealed")) with \(before.keys.first ?? "")"
            connection.report("\(done), and \(pass.failed) failed", pass)
            guard pass.failed > 0 else { return }
            for problem in pass.problems { Console.error(problem) }
            throw HTTPError(
                message: "not every value could be resealed, so do not remove a key yet",
                remedy: "add the missing keys, or set or delete those values, and run this command again"
            )
        }
    }

    private func walk(_ address: Endpoint) async throws -> Tally {
        var (sum, cursor) = (Tally(), "0")
        repeat {
            let body = JSONText.encode(["cursor": cursor])
            let page = try await post("/v1/cache/reseal", body, address).decoded(Tally.self)
            sum.checked += page.checked
            sum.resealed += page.resealed
            sum.failed += page.failed
            sum.problems += page.problems.filter { !sum.problems.contains($0) }
                .prefix(Self.maxProblems - sum.problems.count)
            cursor = page.cursor ?? "0"
        } while cursor != "0"
        return sum
    }

    /// Repeating these requests does no harm, and an election should not end a long walk.
    private func post(_ path: String, _ body: String, _ address: Endpoint) async throws -> HTTPResponse {
        var tries = 0
        while true {
            let answer = try await HTTPRequest.send(path, body: body, to: [address], timeout: .seconds(120))
            tries += 1
            guard [429, 503, 504].contains(answer.status), tries < Self.maxTries else {
                return try ClusterRequests.checked(answer)
            }
            try await Task.sleep(for: .seconds(1))
        }
    }
}

/// One page of `POST /v1/cache/reseal`, or the sum of several.
private struct Tally: Codable {
    var cursor: String?
    var checked = 0
    var resealed = 0
    var failed = 0
    var problems: [String] = []
}

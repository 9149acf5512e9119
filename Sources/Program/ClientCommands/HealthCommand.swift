// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import FoundationEssentials
import SynclineClient
import SynclineCommandSupport
import SynclineSettings

struct HealthCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "health",
        abstract: "Ask a node whether it is alive, or ready to serve.",
        discussion: """
            The exit status is 0 if it is, 1 if it answers that it is not, and 123 if it does not answer. Use this for \
            the health checks of containers. Readiness needs a quorum, and liveness does not. The check needs no \
            token, and it takes TLS from the node's own variables and settings file.
            """
    )

    @Flag(help: "Whether to check readiness, which means that the node can take requests for every shard.")
    var ready = false

    @Flag(help: "Whether to leave out the node's answer.")
    var quiet = false

    @OptionGroup var http: HTTPOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        try await Failure.reporting {
            let path = ready ? "/readyz" : "/livez"
            let addresses = try http.addresses(connection)
            var answer = try await HTTPRequest.send(path, to: addresses.map(Self.anonymous), timeout: .seconds(3))
            // A node tells its reasons only to those who log in.
            if answer.status != 200, !quiet, addresses.first?.access?.hasToken == true {
                answer = (try? await HTTPRequest.send(path, to: addresses, timeout: .seconds(3))) ?? answer
            }
            let report = HealthReport(isReady: ready, answer)
            var text = ready ? "ready" : "alive"
            if !report.ok { text = "not \(text) (HTTP \(answer.status))" }
            if !report.ok, !answer.body.isEmpty { text += "\n" + answer.body }
            if !quiet { connection.report(text, report) }
            if !report.ok { throw ExitStatus.failure }
        }
    }

    /// A token that has ended must not make a node look dead. Nor must a certificate that lists only the names under
    /// which other machines know this one.
    private static func anonymous(_ address: Endpoint) -> Endpoint {
        var tls = address.access?.tls
        tls?.checksHost = !LocalNode(environment: ProcessInfo.processInfo.environment).isHere(address.host)
        return address.with(Access(tls: tls))
    }
}

/// What `--output json` prints.
struct HealthReport: Codable, Equatable {
    /// What was asked: `live` or `ready`.
    let check: String
    let ok: Bool
    /// Of the HTTP answer.
    let status: Int
    /// What the node says is wrong; absent when nothing is.
    let detail: String?

    init(isReady: Bool, _ answer: HTTPResponse) {
        check = isReady ? "ready" : "live"
        status = answer.status
        ok = answer.status == 200
        let problem = try? answer.decoded(ProblemView.self)
        detail = ok ? nil : problem?.detail ?? answer.body
    }
}

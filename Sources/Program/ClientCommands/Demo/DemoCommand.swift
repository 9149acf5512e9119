// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineCommandSupport
import SynclineTLS

struct DemoCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "demo",
        abstract: "Run three real nodes on this machine, take a guided tour, and leave them up.",
        discussion: """
            The nodes listen on loopback only. Ctrl-C stops them. Their data is under a temporary folder, which is \
            removed at the end, unless --data-dir names one.
            """
    )

    @Flag(
        help:
            "Whether to exit after the tour, with status 0 if everything went as described. This is meant for scripts."
    )
    var noStay = false

    @Option(
        help: ArgumentHelp("The folder for the nodes' data and logs. Existing data is reused.", valueName: "folder")
    )
    var dataDir: String?

    @Option(
        help: ArgumentHelp(
            "The first node's client port. With 7700, the nodes use 7700-7702, 7710-7712 and 7720-7722. By "
                + "default free ports are chosen.",
            valueName: "port"
        )
    )
    var basePort: Int?

    func validate() throws { try check("--base-port", basePort, in: 1...65_500) }

    func run() async throws {
        let signals = Signals.terminations()
        let cluster = try DemoCluster(folder: dataDir, basePort: basePort)
        let show = Task {
            let tour = DemoTour(cluster: cluster)
            try await tour.run()
            tour.farewell(stays: !noStay)
            if noStay { return }
            cluster.isStaying.set()
            try await cluster.watch()
        }
        let signal = await Signals.cancel(show, on: signals)
        if signal == nil, case .failure(let error) = await show.result {
            report((error as? HTTPError)?.message ?? error.inWords, cluster)
            await cluster.stop()
            throw ExitStatus.failure
        }
        await cluster.stop()
        guard let signal else { return }
        Console.out("\nall nodes have stopped\(cluster.isTemporary ? " and their data has been removed" : "")")
        // After the tour a signal is the normal way to end the demo. Before that, it cuts the tour short.
        if !cluster.isStaying.isSet { throw ExitCode(128 + signal) }
    }

    private func report(_ message: String, _ cluster: DemoCluster) {
        Console.error("the demo has failed: \(message)")
        for node in cluster.nodes {
            Console.note("\n--- the end of \(node.name)'s log ---\n\(cluster.logTail(of: node, lines: 25))")
        }
    }
}

/// A step did not go as the tour describes it.
struct DemoFailure: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}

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
                + "default they use these if they are free, and otherwise other free ports.",
            valueName: "port"
        )
    )
    var basePort: Int?

    func validate() throws { try check("--base-port", basePort, in: 1...65_500) }

    func run() async throws {
        let signals = Signals.terminations()
        let base = try basePort ?? LocalPorts.reserveBase(preferring: [LocalPorts.usualBase])
        let temporary = dataDir == nil ? try TemporaryFolder() : nil
        let cluster = try LocalCluster(
            nodes: LocalCluster.nodes(basePort: base),
            folder: dataDir ?? temporary?.path ?? ""
        )
        let isStaying = Latch()
        let show = Task {
            let tour = DemoTour(cluster: cluster)
            try await tour.run()
            tour.farewell(stays: !noStay)
            if noStay { return }
            isStaying.set()
            try await cluster.watch()
        }
        let signal = await Signals.cancel(show, on: signals)
        try await ensuring {
            guard signal == nil, case .failure(let error) = await show.result else { return }
            let message = (error as? HTTPError)?.message ?? error.inWords
            cluster.report("the demo has failed: \(message)", at: (error as? LocalFailure)?.node)
            throw ExitStatus.failure
        } cleanUp: {
            await cluster.stop(grace: .seconds(10))
            await temporary?.remove()
        }
        guard let signal else { return }
        Console.out("\nall nodes have stopped\(temporary == nil ? "" : " and their data has been removed")")
        // After the tour a signal is the normal way to end the demo. Before that, it cuts the tour short.
        if !isStaying.isSet { throw ExitCode(128 + signal) }
    }
}

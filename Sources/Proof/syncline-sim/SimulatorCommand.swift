// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineSimulator

@main
struct SimulatorCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "syncline-sim",
        abstract: "Runs whole Syncline clusters on a simulated clock, network and disk, and looks for broken rules.",
        discussion: """
            A seed decides everything: the size of the cluster, its settings, its load and its faults. The same seed
            gives the same run, and the same trace hash, in every process.
            """
    )

    @Option(help: "The only seed to run.")
    var seed: UInt64?

    @Option(help: "The number of seeds to run.")
    var seeds: UInt64 = 100

    @Option(help: "The first of them.")
    var first: UInt64 = 1

    @Option(help: "The kind of run, or all; --list names them.")
    var scenario = Scenario.mix.name

    @Flag(help: "Whether to print the trace hash of every seed.")
    var trace = false

    @Option(help: "The bug to plant (test builds only); --list names them.")
    var planted: String?

    @Option(help: "The number of seeds that run at the same time.")
    var jobs = 1

    @Flag(help: "Whether to print each seed's configuration and, for one seed, all events of every node.")
    var verbose = false

    @Flag(help: "Whether to print only the violation and the seed of a failure, without the events before it.")
    var brief = false
    @Flag(help: "Whether to go on after a failure. This implies --brief.")
    var keepGoing = false
    @Flag(help: "Whether to list scenarios, planted bugs and probes.")
    var list = false

    private var scenarios: [Scenario] { Scenario.all.filter { scenario == "all" || $0.name == scenario } }

    func validate() throws {
        guard jobs >= 1, seeds >= 1 else { throw ValidationError("--jobs and --seeds must be at least 1") }
        guard !scenarios.isEmpty else {
            throw ValidationError("there is no scenario '\(scenario)'; --list names them")
        }
        guard let planted else { return }
        guard PlantedBug.named(planted) != nil else {
            throw ValidationError("there is no bug '\(planted)' to plant; --list names them")
        }
        guard PlantedBug.isAvailable else {
            throw ValidationError("this build cannot plant bugs: build it with --traits PlantedBugs")
        }
    }

    func run() async throws {
        if list { return Report.printList() }
        var isClean = true
        for scenario in scenarios where isClean || keepGoing { isClean = await run(scenario) && isClean }
        if !isClean { throw ExitCode(1) }
    }

    private func run(_ scenario: Scenario) async -> Bool {
        let range = seed.map { $0..<($0 + 1) } ?? first..<(first + seeds)
        let runner = SeedRunner(
            scenario: scenario,
            planted: planted,
            jobs: jobs,
            verbose: verbose,
            isBrief: brief || keepGoing,
            keepsGoing: keepGoing
        )
        var summary = Summary()
        let isClean = await runner.run(range) { result in
            summary.add(result)
            if trace { print("seed \(result.seed) trace \(Report.hex(result.traceHash))") }
            if verbose { Report.printConfiguration(result) }
            if verbose && seed != nil && result.violation == nil { Report.printEvents(result) }
        }
        Report.print(summary, scenario: scenario)
        return isClean
    }
}

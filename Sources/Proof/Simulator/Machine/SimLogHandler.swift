// SPDX-License-Identifier: Apache-2.0
import Logging

/// The log of a simulated process, which goes into a verbose run's events and shows some of the rare paths.
struct SimLogHandler: LogHandler {
    private static let probes: [(beginning: String, probe: Probe)] = [
        ("an incomplete record", .tornTailCut), ("this node hands over", .nodeHindered),
        ("new work is refused", .workRefused), ("new work is taken again", .workTakenAgain),
        ("a snapshot could not be written", .snapshotFailed), ("the damage is mended", .snapshotMended),
        ("the damage in the log is mended", .logMended), ("the node restores the values", .journalReplayed),
        ("an outage is not counted", .outageUncounted), ("all copies of this node have been filled", .nodeRefilled),
    ]

    let process: SimProcess
    var logLevel = Logger.Level.notice
    var metadata = Logger.Metadata()

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        guard process.isAlive else { return }
        let text = event.message.description
        for (beginning, probe) in Self.probes where text.hasPrefix(beginning) { process.world.probes.hit(probe) }
        process.world.note(process.node.index, "logs: \(text) \(event.metadata?.map { "\($0)=\($1)" }.sorted() ?? [])")
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineCatalogue
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

extension RESPConnectionHandler {
    /// Answers `SLOWLOG` in the shapes and with the errors of Redis 7.
    func slowLog(_ command: RESPCommand) {
        let (log, word) = (services.configuration.slowLog, command.text(1).uppercased())
        guard isAllowed("SLOWLOG", [.node(word == "RESET" ? .admin : .read)]) else { return }
        switch word {
        case "GET":
            guard let count = command.count == 2 ? 10 : Int(command.text(2)), count >= -1 else {
                return writeError("ERR count should be greater than or equal to -1")
            }
            let entries = log.entries(for: caller.login, limit: count < 0 ? log.capacity : min(count, log.capacity))
            writer.array(entries.count)
            for entry in entries { write(entry) }
        case "LEN": writer.integer(log.count)
        case "RESET":
            log.reset(as: "SLOWLOG RESET", by: caller.accessContext)
            writer.simple("OK")
        default: writeError(RedisError.syntax.line)
        }
    }

    private func write(_ entry: SlowOperation) {
        writer.array(6)
        writer.integer(entry.id)
        writer.integer(Int(entry.unixMilliseconds / 1_000))
        writer.integer(Int(entry.microseconds))
        let rest = entry.moreNames > 0 ? "... (\(entry.moreNames) more arguments)" : nil
        String.view.list.write(([entry.command, entry.detail] + entry.names + [rest]).compactMap { $0 }, &writer)
        writer.bulk(entry.address ?? "")
        writer.bulk(entry.principal ?? "")
    }
}

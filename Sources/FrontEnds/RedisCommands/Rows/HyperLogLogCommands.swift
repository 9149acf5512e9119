// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineRESP
import SynclineServices

extension Command {
    static let hyperLogLogs: [Command] = [
        Command(
            "PFADD key [element …]",
            flags: [.write, .needsRoom, .fast],
            does: "Adds elements to a HyperLogLog, and returns 1 if that has changed."
        ) { words in
            let key = try words.key()
            defer { words.rest.removeFirst(words.rest.count) }
            return .write(key, .raise(HyperLogLog.marks(of: words.rest.map { words.arguments[$0] })))
        },
        Command(
            "PFCOUNT key [key …]",
            flags: .readOnly,
            keys: .all,
            does: "Estimates how many different elements the HyperLogLogs have together."
        ) {
            let keys = try $0.keys()
            return ParsedCommand(keys.count == 1 ? .read(keys[0]) : .readMany(keys), as: .estimate)
        },
        Command(
            "PFMERGE destination [source …]",
            flags: [.write, .needsRoom],
            keys: .all,
            does: "Adds the elements of other HyperLogLogs to one."
        ) {
            let target = try $0.key()
            return ParsedCommand(.merge(StringMerge(.hyperLogLogs, of: try $0.keys(), into: target)))
        },
    ]
}

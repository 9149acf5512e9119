// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport

struct CacheGet: KeySubcommand {
    static let configuration = CommandConfiguration(
        commandName: "get",
        abstract: "Print a key's value. A pipe or a file gets it unchanged.",
        discussion: "The exit status is 125 if the key does not exist."
    )

    @Argument(help: "The key.")
    var key: String

    @OptionGroup var database: DatabaseOptions
    @OptionGroup var connection: ConnectionOptions

    func run(client: SynclineClient) async throws {
        guard let value = try await client.cache.get(key) else {
            throw ExitStatus.noKey.reporting("there is no key '\(key.visible)'")
        }
        guard connection.output == .table else {
            return Console.out(JSONText.encode(CacheEntryReport(key: Array(key.utf8), value: value)))
        }
        Console.raw(value)
        // What is piped gets the value alone.
        if Console.outIsTerminal { Console.out("") }
    }
}

struct CacheSet: KeySubcommand {
    static let configuration = CommandConfiguration(
        commandName: "set",
        abstract: "Set a key's value.",
        usage: """
            syncline cache set <key> <value> [options]
            syncline cache set <key> - [options]
            """,
        discussion: """
            With `-`, the value is read unchanged from standard input and may contain any bytes. If a condition \
            (--if-…) does not hold, nothing is set and the exit status is 125.
            """
    )

    @Argument(help: "The key.")
    var key: String

    @Argument(help: "The value, or - for standard input.")
    var value: String

    @Option(help: .time("The time until the key expires, such as 500ms, 30s, 5m or 2h. By default it never expires."))
    var ttl: TimeSpan?

    @Flag(help: "Whether to keep the expiry time of the previous value.")
    var keepTtl = false

    @Flag(help: "Whether to set the key only if it does not exist.")
    var ifAbsent = false

    @Flag(help: "Whether to set the key only if it exists.")
    var ifPresent = false

    @Option(help: ArgumentHelp("The value that the key must have to be set.", valueName: "value"))
    var ifEquals: String?

    @Option(
        help: ArgumentHelp("The version that the key must have to be set (see `cache line`).", valueName: "v")
    )
    var ifVersion: String?

    @Option(help: "The durability of the write. By default the cluster's setting applies.")
    var durability: Cache.Durability?

    @OptionGroup var fence: FenceOptions

    @OptionGroup var database: DatabaseOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        let conditions = [ifAbsent, ifPresent, ifEquals != nil, ifVersion != nil].count { $0 }
        if conditions > 1 { throw ValidationError("give only one of the --if-… conditions") }
        if keepTtl, ttl != nil { throw ValidationError("give --ttl or --keep-ttl, not both") }
        if try ttl?.finite("--ttl") == .zero { throw ValidationError("--ttl must be at least 1ms") }
    }

    func run(client: SynclineClient) async throws {
        var options = Cache.SetOptions()
        options.ttl = ttl?.duration
        options.keepsTTL = keepTtl
        options.condition = condition
        options.durability = durability
        options.lock = fence.grant
        let bytes = value == "-" ? try StandardInput().all() : Array(value.utf8)
        let isSet = try await client.cache.set(key, bytes, options)
        if !isSet, connection.output == .table {
            throw ExitStatus.noKey.reporting("'\(key.visible)' does not meet the condition, so nothing was set")
        }
        connection.report("set", ["set": isSet])
        if !isSet { throw ExitStatus.noKey }
    }

    private var condition: Cache.Condition {
        if ifAbsent { return .absent }
        if ifPresent { return .present }
        if let ifEquals { return .equals(Array(ifEquals.utf8)) }
        return ifVersion.map { .version($0) } ?? .always
    }
}

struct CacheDelete: KeySubcommand {
    static let configuration = CommandConfiguration(
        commandName: "del",
        abstract: "Remove keys, one after another.",
        discussion: "If some keys cannot be removed, the command names them and still removes the others.",
        aliases: ["delete"]
    )

    @Argument(help: "The keys.")
    var keys: [String]

    @OptionGroup var database: DatabaseOptions
    @OptionGroup var connection: ConnectionOptions

    func run(client: SynclineClient) async throws {
        var report = CacheRemovalReport()
        var failure: SynclineError?
        for (index, key) in keys.enumerated() {
            do throws(SynclineError) {
                if try await client.cache.delete(key) { report.removed += 1 }
            } catch {
                failure = failure ?? error
                if error.outcome == .unknown { report.unknown.append(key) } else { report.notDone.append(key) }
                // Other keys are in other shards, which may serve. Without a node there is nobody to ask.
                guard error.code == .unreachable else { continue }
                report.notDone += keys[(index + 1)...]
                break
            }
        }
        guard let failure else {
            return connection.report("removed \(report.removed) of \(keys.count)", ["removed": report.removed])
        }
        connection.report(report.text(of: keys.count), report)
        throw failure
    }
}

/// What became of keys that were to be removed, when not all were answered.
struct CacheRemovalReport: SnakeCaseReport {
    var removed = 0
    /// Perhaps removed.
    var unknown: [String] = []
    var notDone: [String] = []

    func text(of count: Int) -> String {
        var lines = ["removed \(removed) of \(count)"]
        if !unknown.isEmpty { lines.append("possibly removed: \(unknown.joined(separator: ", "))") }
        if !notDone.isEmpty { lines.append("not done: \(notDone.joined(separator: ", "))") }
        return lines.joined(separator: "\n")
    }
}

struct CacheIncrement: KeySubcommand {
    static let configuration = CommandConfiguration(
        commandName: "incr",
        abstract: "Add to a number and print the result. A missing key counts as 0."
    )

    @Argument(help: "The key.")
    var key: String

    @Option(parsing: .unconditional, help: .number("The amount to add, which may be negative."))
    var by: Int64 = 1

    @OptionGroup var database: DatabaseOptions
    @OptionGroup var connection: ConnectionOptions

    func run(client: SynclineClient) async throws {
        let value = try await client.cache.increment(key, by: by)
        connection.report("\(value)", ["value": value])
    }
}

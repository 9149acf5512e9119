// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclineCacheCore
import SynclineCatalogue
import SynclineFormats
import SynclineScriptCore
import SynclineServices
import SynclineTelemetry

/// Runs one script once on an overlay. It never waits: it returns what it needs, and `TransactionRun` gets that.
final class ScriptRunner: ScriptRun {
    static let logLineBytes = 1_024
    /// The most members that become one Lua table, which is made without a pause.
    static let maxMembers = 131_072

    private let host: ScriptHost
    private let services: RESPServices
    private let machine: ScriptMachine
    private let isReadOnly: Bool
    /// The script waits for the answer to this command.
    private var pending: ParsedCacheCommand?
    private var isPendingLook = false
    /// The time, which is fixed at the first look at it.
    private var time: (seconds: Int, microseconds: Int)?
    /// The database, or nil if the script's last SELECT was refused, which `pcall` may have hidden.
    private var database: CacheDatabase?
    private(set) var calls = 0

    init(_ program: ScriptProgram, _ call: ScriptCall, _ host: ScriptHost, _ services: RESPServices) {
        self.host = host
        self.services = services
        database = call.database
        machine = host.loop.takeMachine()
        isReadOnly = call.isReadOnly || program.isReadOnly
        machine.start(program, keys: call.keys, arguments: call.arguments, seed: host.loop.nextSeed())
        host.store.metrics.runs.increment()
    }

    deinit {
        machine.reset()
        host.loop.giveBack(machine)
    }

    var usedMemory: Int { machine.usedMemory }

    func takeUsedSteps() -> Int { machine.takeUsedSteps() }

    func advance(on overlay: inout TransactionOverlay) -> ScriptProgress {
        if let command = pending { return perform(command, on: &overlay) ?? .worked(0) }
        switch machine.run(steps: ScriptLimits.stepsPerSlice) {
        case .paused: return .worked(ScriptLimits.stepsPerSlice)
        case .finished(let reply): return .ended(reply)
        case .failed(let error): return .ended(fail(error, &overlay))
        case .log(let level, let message): log(level, message)
        case .call(let words):
            calls += 1
            let steps = ScriptProgress.stepsPerCall + words.reduce(0) { $0 + $1.count } / ScriptProgress.bytesPerStep
            do {
                // What has to wait is performed again by the next step, which tells what it waits for.
                if let command = try call(words), perform(command, on: &overlay) != nil { pending = command }
            } catch {
                machine.resume(with: .error(error.line))
            }
            return .worked(steps)
        }
        return .worked(ScriptProgress.stepsPerCall)
    }

    func abort(_ message: String, on overlay: inout TransactionOverlay) -> ScriptReply {
        fail(machine.abort(message), &overlay)
    }

    private func fail(_ error: ScriptError, _ overlay: inout TransactionOverlay) -> ScriptReply {
        host.store.metrics.failures.increment()
        overlay.rollBack()
        return .error(error.message)
    }

    private func log(_ level: Int, _ message: String) {
        // Any client can make a script log, so the node's log takes at most a line a second.
        let level: Logger.Level = level < 2 ? .debug : level == 2 ? .info : .warning
        guard level >= services.logger.logLevel, let count = host.store.logLines.pass() else { return }
        let text = String(decoding: message.utf8.prefix(Self.logLineBytes), as: UTF8.self)
        services.logger.log(
            level: level,
            "a script logged a message",
            metadata: ["text": "\(text)", "count": "\(count)"]
        )
    }

    // MARK: Commands

    /// Returns what the command waits for, if anything.
    private func perform(_ command: ParsedCacheCommand, on overlay: inout TransactionOverlay) -> ScriptProgress? {
        if command.request.isAboutAllKeys { return .asks(command.request) }
        let missing = overlay.missing(for: command.request)
        guard missing.isEmpty else { return .needs(missing) }
        if let question = overlay.consultation(for: command.request) { return .consults(question) }
        // The result only shares the overlay's values, so it is weighed before anything is copied or hashed.
        let result = overlay.perform(command.request, isUse: !isPendingLook)

        if case .collection = command.shape, Self.members(in: result) > Self.maxMembers {
            let text = "a command of a script may return \(Self.maxMembers) members, so scan them instead"
            answer(.failed(Problem(.limit, text)), shape: command.shape)
        } else if result.weight > CacheService.readBytes {
            answer(.failed(.tooManyReadBytes), shape: command.shape)
        } else {
            answer(result, shape: command.shape)
        }
        return nil
    }

    private static func members(in result: CacheResult) -> Int {
        if case .collected(let answers, _) = result { answers.reduce(0) { $0 + $1.memberCount } } else { 0 }
    }

    func answer(_ result: CacheResult) { answer(result, shape: pending?.shape ?? .plain) }

    private func answer(_ result: CacheResult, shape: CacheShape) {
        var builder = ScriptReplyBuilder(isRESP3: machine.respVersion == 3)
        let error = services.encoder.write(result, shape, into: &builder)
        pending = nil
        machine.resume(with: error.map { .error($0) } ?? builder.reply)
    }

    /// Answers the command, or returns it if it is one of the cache.
    private func call(_ words: [[UInt8]]) throws(RedisError) -> ParsedCacheCommand? {
        let table = CommandTable.shared
        guard let id = words[0].withUnsafeBytes({ table.find($0) }) else {
            let name = String(decoding: words[0].prefix(32), as: UTF8.self)
            let text = "Unknown Redis command called from script"
            throw .other(MissingFeature.refusal(of: name, saying: text) ?? "ERR \(text)")
        }
        guard table[id].accepts(count: words.count) else { throw Self.wrongArguments }
        guard id.isCache else {
            machine.resume(with: try answer(id, words))
            return nil
        }
        guard id.fitsTransaction, !id.isAboutScripts else { throw Self.notAllowed }
        guard let database else { throw .other(Problem.noDatabase.line) }
        guard !isReadOnly || !table[id].flags.contains("write") && id != .publish else {
            throw .other("ERR Write commands are not allowed from read-only scripts.")
        }
        let command = try CacheCommandParser.parse(id, words, clock: services.wallClock, database: database)
        guard !command.request.hasWriteOptions else { throw Self.notAllowed }
        if host.accessContext.login.kind != .unchecked {
            do {
                try host.accessContext.require(
                    command.request.permissions(of: host.accessContext.login),
                    for: table[id].name
                )
            } catch {
                throw .other(error.line)
            }
        }
        isPendingLook = id.isLook
        return command
    }

    private static let notAllowed = RedisError.other("ERR This Redis command is not allowed from script")
    private static let wrongArguments = RedisError.other("ERR Wrong number of args calling Redis command from script")

    private func answer(_ id: CommandID, _ words: [[UInt8]]) throws(RedisError) -> ScriptReply {
        switch id {
        case .ping where words.count == 1: return .status("PONG")
        case .ping, .echo:
            guard words.count == 2 else { throw .arity("ping") }
            return .bulk(words[1])
        case .select:
            database = nil
            database = try CacheCommandParser.database(words[1])
            return .status("OK")
        case .time:
            let now = time ?? WallClock.now()
            time = now
            return .array([now.seconds, now.microseconds].map { .bulk(Array(String($0).utf8)) })
        default: throw Self.notAllowed
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclineCacheCore
import SynclineCollectionCore
import SynclineFormats
import SynclineRESP
import SynclineScriptCore
package import SynclineServices
import SynclineTelemetry

/// Runs one script once on an overlay. It never waits: it returns what it needs, and `TransactionRunner` gets that.
final class ScriptRunner: ScriptRun {
    /// The commands without a parser that a script may call.
    enum Local: String {
        case ping = "PING"
        case echo = "ECHO"
        case select = "SELECT"
        case time = "TIME"
        case info = "INFO"
    }

    static let logLineBytes = 1_024
    /// The most members that become one Lua table, which is made without a pause.
    static let maxMembers = TransactionLimits.members

    private let host: ScriptHost
    private let context: any CommandContext
    private let machine: ScriptMachine
    private let origin: CommandOrigin
    /// The script waits for the answer to this command.
    private var pending: ParsedCommand?
    private var isPendingLook = false
    /// The sections of an `INFO` that waits for the counts of the databases, and those that it has.
    private var counting: (sections: [String], keys: [KeyFigures])?
    /// The receivers at all nodes of the channels on which the script has published and has used the answer.
    private var receivers: [Topic: CacheResult] = [:]
    /// The time, which is fixed at the first look at it.
    private var time: (seconds: Int, microseconds: Int)?
    /// The database, or nil if the script's last SELECT was refused, which `pcall` may have hidden.
    private var database: CacheDatabase?
    private(set) var calls = 0
    /// The work of a call that has ended its step by waiting.
    private var waitingSteps = 0
    private(set) var exceededLimit: Problem?

    init(_ program: ScriptProgram, _ call: ScriptCall, _ host: ScriptHost, _ context: any CommandContext) {
        self.host = host
        self.context = context
        database = call.database
        machine = host.loop.takeMachine()
        origin = call.isReadOnly || program.isReadOnly ? .readOnlyScript : .script
        machine.start(program, keys: call.keys, arguments: call.arguments, seed: host.loop.nextSeed())
        host.store.metrics.runs.increment()
    }

    deinit {
        machine.reset()
        host.loop.giveBack(machine)
    }

    var usedMemory: Int { machine.usedMemory }

    func takeUsedSteps() -> Int { machine.takeUsedSteps() + exchange(&waitingSteps, with: 0) }

    func advance(on overlay: inout TransactionOverlay) -> ScriptProgress {
        if let counting { return .asks(.count(CacheDatabase.all[counting.keys.count])) }
        if let command = pending { return perform(command, on: &overlay) ?? .worked(0) }
        switch machine.run(steps: ScriptLimits.stepsPerSlice) {
        case .paused: return .worked(ScriptLimits.stepsPerSlice)
        case .finished(let reply): return .ended(reply)
        case .failed(let error): return .ended(fail(error, &overlay))
        case .log(let level, let message): log(level, message)
        case .call(let words):
            calls += 1
            var steps = ScriptProgress.stepsPerCall + words.reduce(0) { $0 + $1.count } / ScriptProgress.bytesPerStep
            do {
                let command = try RESPArguments.lending(words) { arguments throws(RedisError) in
                    try call(arguments, steps: &steps)
                }
                if let command, let wait = perform(command, on: &overlay) {
                    (pending, waitingSteps) = (command, steps)
                    return wait
                }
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
        noteLimit(in: error.message)
        return .error(error.message)
    }

    private func noteLimit(in line: String) {
        guard let word = ["LIMIT ", "TOOLARGE "].first(where: line.hasPrefix) else { return }
        exceededLimit = Problem(.limit, String(line.dropFirst(word.count)))
    }

    private func log(_ level: Int, _ message: String) {
        // Any client can make a script log, so the node's log takes at most a line a second.
        let level: Logger.Level = level < 2 ? .debug : level == 2 ? .info : .warning
        guard level >= context.logger.logLevel, let count = host.store.logLines.pass() else { return }
        let text = String(decoding: message.utf8.prefix(Self.logLineBytes), as: UTF8.self)
        context.logger.log(
            level: level,
            "a script logged a message",
            metadata: ["text": "\(text)", "count": "\(count)"]
        )
    }

    // MARK: Commands

    /// Returns what the command waits for, if anything.
    private func perform(_ command: ParsedCommand, on overlay: inout TransactionOverlay) -> ScriptProgress? {
        if command.request.isAboutCluster { return .asks(command.request) }
        if case .publish(let message) = command.request, machine.usesAnswer, receivers[message.topic] == nil {
            return .asks(.subscriptions(.receivers(message.topic)))
        }
        let missing = overlay.missing(for: command.request)
        guard missing.isEmpty else { return .needs(missing) }
        if let question = overlay.consultation(for: command.request) { return .consults(question) }
        // The result only shares the overlay's values, so it is weighed before anything is copied or hashed.
        let result = overlay.perform(command.request, isUse: !isPendingLook)
        guard !overlay.isWithinRequest else { return .worked(0) }
        if case .announced(let topic) = result {
            answer(receivers[topic] ?? .count(0), shape: command.shape)
        } else if case .members = command.shape, Self.members(in: result) > Self.maxMembers {
            let text = "a command of a script may return \(Self.maxMembers) members, so scan them instead"
            answer(.failed(Problem(.limit, text)), shape: command.shape)
        } else if case .reads = result, result.weight > CacheService.readBytes {
            answer(.failed(.tooManyReadBytes), shape: command.shape)
        } else {
            answer(result, shape: command.shape)
        }
        return nil
    }

    private static func members(in result: CacheResult) -> Int {
        if case .collected(let answers, _) = result { answers.reduce(0) { $0 + $1.memberCount } } else { 0 }
    }

    func answer(_ result: CacheResult) {
        if let (sections, keys) = counting.take() {
            guard case .figures(let figures) = result else { return answer(result, shape: .plain) }
            guard keys.count + 1 == CacheDatabase.count else { return counting = (sections, keys + [figures]) }
            return machine.resume(with: info(sections, keys: keys + [figures]))
        }
        guard case .publish(let message) = pending?.request else {
            return answer(result, shape: pending?.shape ?? .plain)
        }
        receivers[message.topic] = result
    }

    private func answer(_ result: CacheResult, shape: ReplyShape) {
        pending = nil
        let reply = context.encoder.reply(result, shape, isRESP3: machine.respVersion == 3)
        if case .error(let line) = reply { noteLimit(in: line) }
        machine.resume(with: reply)
    }

    /// Answers the command, or returns it if it is one of the cache.
    private func call(_ arguments: RESPArguments, steps: inout Int) throws(RedisError) -> ParsedCommand? {
        let table = context.table
        let id = try table.admit(arguments, from: origin)
        if !id.has(.data), let local = Local(rawValue: table[id].name) {
            // It asks the system, which takes as long as a whole slice.
            if local == .info { steps += ScriptLimits.stepsPerSlice }
            if local == .info, host.isGuest { host.needsOwnNode = true }
            if let reply = try answer(local, arguments) { machine.resume(with: reply) }
            return nil
        }
        guard let database else { throw RedisError(line: Problem.noDatabase.line) }
        let command = try table[id].parse(arguments, in: database, context: context)
        guard !command.request.hasWriteOptions else { throw origin.refusal(isRedisRule: true) }
        if host.accessContext.login.kind != .unchecked {
            let permissions = command.request.permissions(of: host.accessContext.login)
            // The client's own node has to word a refusal, and to put it into its audit trail.
            if host.isGuest, !permissions.allSatisfy(host.accessContext.login.may) {
                host.needsOwnNode = true
                throw RedisError("the script has to run at its client's node")
            }
            do { try host.accessContext.require(permissions, for: table[id].name) } catch {
                throw RedisError(line: error.line)
            }
        }
        isPendingLook = id.has(.look)
        return command
    }

    /// Returns nil if the answer has to wait.
    private func answer(_ command: Local, _ arguments: RESPArguments) throws(RedisError) -> ScriptReply? {
        switch command {
        case .ping where arguments.count == 1: return .status("PONG")
        case .ping, .echo:
            guard arguments.count == 2 else { throw .arity("ping") }
            return .bulk(Array(arguments[1]))
        case .select:
            database = nil
            database = try CacheDatabase(index: Array(arguments[1]))
            return .status("OK")
        case .time:
            let now = time ?? context.encoder.timeOfDay
            time = now
            return .array([now.seconds, now.microseconds].map { .bulk(Array(String($0).utf8)) })
        case .info:
            let sections = (1..<arguments.count).map { arguments.quoted($0).lowercased() }
            // Counting holds up writers, so it is not for a script that only wants to know the version.
            let login = host.accessContext.login
            guard sections.contains("keyspace"), CacheRequest.count(.zero).permissions(of: login).allSatisfy(login.may)
            else { return info(sections, keys: []) }
            counting = (sections, [])
            return nil
        }
    }

    private func info(_ sections: [String], keys: [KeyFigures]) -> ScriptReply {
        .bulk(Array(context.info(sections: sections, keys: keys, for: host.accessContext.login).utf8))
    }
}

extension ScriptHost {
    /// Makes a host whose scripts call the commands of the context's table.
    package convenience init(
        _ store: ScriptStore,
        loop: ScriptLoop,
        accessContext: AccessContext,
        context: any CommandContext
    ) {
        self.init(store, loop: loop, accessContext: accessContext) { ScriptRunner($0, $1, $2, context) }
        channels = context.encoder.channels
    }
}

// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclinePorts
import SynclineRESP
import SynclineRedisCommands
import SynclineSecrets
import SynclineServices

// What stands between MULTI and EXEC is decided in the order of the input, so a whole transaction can be pipelined.
// What is watched changes in the order of the answers.
extension RESPConnectionHandler {
    /// Takes MULTI, EXEC, DISCARD and WATCH, and whatever stands behind a MULTI. Returns false for other commands.
    func acceptTransactional(_ id: CommandID, _ command: RESPCommand, _ arguments: RESPArguments) throws -> Bool {
        switch (id, transaction) {
        case (_, let queued?) where id.has(.cache): try enqueue(id, command, arguments, queued)
        case (.multi, nil):
            transaction = QueuedTransaction(slot: replies.endNumber)
            confirm(id, with: "OK")
        case (.multi, _?): refuse(id, "ERR MULTI calls can not be nested")
        case (.exec, nil), (.discard, nil): refuse(id, "ERR \(table[id].name) without MULTI")
        case (.exec, let queued?):
            transaction = nil
            append(id, input.lastActivity, .exec(queued))
            if queued.selected != nil { selectionEnd = replies.endNumber }
        case (.discard, _?), (.reset, _?), (.quit, _?):
            transaction = nil
            return false
        case (.watch, nil):
            guard cache != nil else { throw RedisError(line: cacheRefusal) }
            accept(id, try table[id].parse(arguments, in: database, context: services))
        case (.watch, _?): refuse(id, "ERR WATCH inside MULTI is not allowed")
        case (_, let queued?): try enqueue(id, command, arguments, queued)
        case (_, nil): return false
        }
        input.lastCommand = id
        return true
    }

    private func enqueue(
        _ id: CommandID,
        _ command: RESPCommand,
        _ arguments: RESPArguments,
        _ queued: QueuedTransaction
    ) throws {
        if id == .client, arguments[1].isOption("REPLY") { throw CommandOrigin.multi.refusal(isRedisRule: false) }
        // A mistake in the arguments is told by EXEC, in the command's place.
        let isChecked = services.authenticator.mode != .off
        let needsParsing = id.has(.data) && (isChecked || arguments.count > 4 && id == .set)
        let request =
            needsParsing
            ? try? table[id].parse(arguments, in: queued.selected ?? database, context: services).request : nil
        guard request?.hasWriteOptions != true else { throw CommandOrigin.multi.refusal(isRedisRule: true) }
        try queued.append(id, command, from: budget)
        if id == .select, let selected = try? command.selectedDatabase() { queued.selected = selected }
        if isChecked {
            append(id, input.lastActivity, .queued(queued, command, request))
        } else {
            confirm(id, with: "QUEUED")
        }
    }

    /// A reply with nothing ahead of it needs no slot.
    private func confirm(_ id: CommandID, with word: StaticString) {
        guard replies.isEmpty, !replyMode.silences(replies.endNumber) else {
            return append(id, input.lastActivity, .answered(.status(word.description)))
        }
        writer.simple(word)
        replies.skip(1)
        count(id, calls: 1, since: input.lastActivity)
    }

    /// A queued command is checked in its turn, because an AUTH before the MULTI may not have been carried out earlier.
    func check(_ id: CommandID, _ command: RESPCommand, _ request: CacheRequest?, of queued: QueuedTransaction)
        -> SlotReply
    {
        let permissions = id == .script ? permissions(ofScript: command) : request?.permissions(of: caller.login) ?? []
        do { try caller.accessContext.require(permissions, for: table[id].name) } catch {
            queued.abort()
            return .error(error.line)
        }
        return .status("QUEUED")
    }

    /// An EXEC with arguments ends its transaction, as in Redis.
    func refuseExec() {
        transaction = nil
        append(.exec, input.lastActivity, .exec(nil))
    }

    /// Returns what WATCH answers.
    func remember(_ keys: [CacheKey], _ result: CacheResult) -> SlotReply {
        do throws(Problem) {
            guard case .reads(let reads) = result else { throw ServiceResult.cache(result).problem ?? .unanswered }
            try watched.add(keys, reads, from: budget)
            return .status("OK")
        } catch {
            watched.isBroken = true
            return .cache(.failed(error), .plain)
        }
    }
}

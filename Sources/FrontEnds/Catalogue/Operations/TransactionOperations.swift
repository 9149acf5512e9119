// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineFormats
import SynclinePorts
import SynclineServices

/// The transaction for clients that keep no state in a connection: its conditions and changes are one request.
enum TransactionOperations {
    private enum Action: String, Worded {
        case increment, get, set, remove, expire
        case ifAbsent = "if_absent"
        case ifPresent = "if_present"
        case ifEquals = "if_equals"
        case ifVersion = "if_version"

        var word: String { rawValue }

        /// The operand, which follows the key in RESP, and the option, which comes last.
        var fields: (operand: FieldInfo?, option: FieldInfo?) {
            switch self {
            case .get, .remove, .ifAbsent, .ifPresent: (nil, nil)
            case .increment: (nil, amount.info)
            case .set: (value.info, ttl.info)
            case .expire: (nil, ttl.info)
            case .ifEquals: (value.info, nil)
            case .ifVersion: (version.info, nil)
            }
        }
    }

    private enum Step: Sendable {
        case check(CacheCheck)
        case request(CacheRequest)
    }

    private static let action = Field("op", .word(Action.self))
        .means("The step's action. Those that begin with `if_` are conditions.")
    private static let key = Field("key", .bytes(limit: CacheLimits.keyBytes)).means("The key.")
    private static let encodedKey = Field("key_base64", .base64(limit: CacheLimits.keyBytes)).optional.instead(of: key)
        .means("The key in base 64, for bytes that are not text.")
    private static let value = Field("value", .bytes(limit: CacheLimits.valueBytes)).optional
        .means("The value that `set` stores, or with which `if_equals` compares.")
    private static let encodedValue = Field("value_base64", .base64(limit: CacheLimits.valueBytes)).optional
        .instead(of: value).means("The value in base 64, for bytes that are not text.")
    private static let version = Field("version", .version).optional
        .means("The version for `if_version`, which holds if the key exists and has it.")
    private static let ttl = Field("TTL ms", .integer(1...(1 << 53 - 1))).optional
        .means("The time after `set` or `expire` until the key expires. Without it, the key never expires.")
    private static let amount = Field("BY n", .integer()).or(1).means("The number that `increment` adds.")
    private static let parts: [any AnyField] = [action, key, encodedKey, value, encodedValue, version, ttl, amount]

    private static let steps = Field("step", json: "steps", stepList)
        .means("The steps. All conditions are tested first. The other steps are then carried out in their order.")

    static let all: [CacheDefinition] = [
        CacheDefinition("commit", "Tests, reads and changes any keys in one atomic step.")
            .note("The answer has one result for each step that is not a condition.")
            .note("In RESP a step is `GET key`, `SET key value [TTL ms]`, `REMOVE key` or `INCREMENT key [BY n]`.")
            .note("It may also be `EXPIRE key [TTL ms]`, or a condition.")
            .note("The conditions are `IFABSENT key`, `IFPRESENT key`, `IFEQUALS key value` and `IFVERSION key v`.")
            .note("Each step needs only the grants that it would need by itself.")
            .command("CACHE.COMMIT", "write").route(.post, "/v1/cache/commit").body(.messages)
            .takesKeys([steps], transaction)
            .answersRESP(results) { if case .transacted(let done) = $0 { done } else { nil } }
            .answersHTTP(.single(.named("results", results))) { result, _ in
                if case .checkFailed(let key) = result { throw conditionFailed(key) }
                if case .transacted(let done) = result { return done }
                return nil
            }
            .null(when: "a condition does not hold")
            .status(409, "Several keys need all nodes at this version. Nothing was done.")
            .status(412, "A condition did not hold. Nothing was done.")
            .status(413, "The transaction is too large. Nothing was done.")
    ]

    // MARK: The request

    private static func transaction(_ given: Arguments) throws -> CacheRequest {
        var checks: [CacheCheck] = []
        var requests: [CacheRequest] = []
        for step in try given[steps] {
            switch step {
            case .check(let check): checks.append(check)
            case .request(let request): requests.append(request)
            }
        }
        return .transaction(RequestTransaction(checks: checks, requests: requests))
    }

    private static let stepList: FieldType<[Step]> = {
        let step = FieldType.group("CommitStep", parts, Self.step)
        var list = step.list(1...EntrySize.largest.keys)
        list.decode = { [ofJSON = list.decode] argument, field in
            guard case .list(let words) = argument else { return try ofJSON(argument, field) }
            return try read(words[...], field)
        }
        return list
    }()

    private static func read(_ words: ArraySlice<Argument>, _ field: FieldInfo) throws -> [Step] {
        var (words, steps) = (words, [Step]())
        while let word = words.popFirst() {
            guard steps.count < EntrySize.largest.keys else {
                throw BadRequest.tooMany(field, limit: EntrySize.largest.keys)
            }
            var given = Arguments(.resp)
            func take(_ field: FieldInfo) throws {
                guard let next = words.popFirst() else { throw BadRequest.missing(field) }
                given.add(next, for: field.id)
            }
            given.add(word, for: action.info.id)
            let (operand, option) = try given[action].fields
            try take(key.info)
            if let operand { try take(operand) }
            if let option, (try? words.first?.text(option, bytes: 0...8))?.uppercased() == option.word {
                words.removeFirst()
                try take(option)
            }
            steps.append(try step(given))
        }
        return steps
    }

    private static func step(_ given: Arguments) throws -> Step {
        let action = try given[action]
        let own = [action.fields.operand?.id, action.fields.option?.id]
        for field in [value.info, encodedValue.info, version.info, ttl.info, amount.info] where given.has(field.id) {
            if own.contains(field.replaces ?? field.id) { continue }
            throw BadRequest.notAllowed(field, reason: "a step of the kind \(action.word) does not take it")
        }
        let key = CacheKey(try given[encodedKey] ?? given[key], in: .zero)
        let expiry: ExpiryChange = try given[ttl].map { .after($0) } ?? .never
        func bytes() throws -> [UInt8] {
            guard let bytes = try given[encodedValue] ?? given[value] else { throw BadRequest.missing(value.info) }
            return bytes
        }
        func write(_ operation: CacheOperation) -> Step { .request(.write(key, operation, CacheWriteOptions())) }
        switch action {
        case .get: return .request(.read(key))
        case .set: return write(.set(value: try bytes(), expiry: expiry, condition: .always, wantsOld: false))
        case .remove: return write(.remove(condition: .always, wantsOld: false))
        case .increment: return write(.add(try given[amount]))
        case .expire: return write(.expire(expiry, condition: .always, wantsValue: false))
        case .ifAbsent: return .check(CacheCheck(key, .absent))
        case .ifPresent: return .check(CacheCheck(key, .present))
        case .ifEquals: return .check(CacheCheck(key, .equals(try bytes())))
        case .ifVersion:
            guard let wanted = try given[version] else { throw BadRequest.missing(version.info) }
            return .check(CacheCheck(key, .version(wanted)))
        }
    }

    // MARK: The answer

    private struct StepResult: Sendable {
        var value: [UInt8]?
        var number: Int64?
        var version: CacheVersion?
        var mistake: String?

        init(_ request: CacheRequest, _ result: CacheResult, _ versions: [CacheKey: CacheVersion]) {
            switch result {
            case .read(let read) where read.collection != nil: mistake = Problem(CacheRefusal.wrongType).detail
            case .read(let read): (value, version) = (read.value, read.version)
            case .written(let answer, let seen):
                version = seen
                if case .count(let count) = answer { number = count }
            default: mistake = (ServiceResult.cache(result).problem ?? .unanswered).detail
            }
            // A result that the node computed has the version from before the transaction.
            switch request {
            case .read(let key), .write(let key, _, _): version = versions[key] ?? version
            default: break
            }
        }
    }

    private static let results: ReplyFormat<CacheTransacted> = ReplyFormat.record(members, named: "CommitResult").list
        .of { done in
            zip(done.requests, done.results).map { StepResult($0, $1, done.versions) }
        }
    private static let members: [Member<StepResult>] = [
        Member.bytes("value", or: "value_base64", Base64.encode).of { $0.value },
        Member("number", ifAny: \.number, "The sum of `increment`. `remove` and `expire` give 1 for a change."),
        Member("version", ifAny: \.version, "The key's version after the transaction."),
        Member(
            "error",
            ifAny: \.mistake,
            "The error of an `increment` that found no integer, or overflowed. The other steps count."
        ),
    ]

    private static func conditionFailed(_ key: CacheKey) -> Problem {
        let detail = "a condition does not hold; nothing was changed, read the keys again"
        return Problem(.conditionFailed, detail, evidence: .members([.init("key", key.json)]))
    }
}

extension FieldType<[UInt8]> {
    fileprivate static func base64(limit: Int) -> Self {
        base64.map { bytes, field in
            guard bytes.count <= limit else { throw BadRequest.tooLong(field, limit: limit) }
            return bytes
        }
    }
}

extension FieldType<CacheVersion> {
    fileprivate static let version: Self = FieldType<String>.text().map { text, field in
        if let version = CacheVersion(text) { return version }
        throw BadRequest.notAllowed(field, reason: "it is not a version, as a `get` step or an ETag shows one")
    }
}

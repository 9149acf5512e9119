// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineFormats
import SynclineLockCore
import SynclinePrimitives
import SynclineRESP
import SynclineReplica
import SynclineServices

/// A step-by-step builder of an operation. `Result` is what its service answers with.
///
/// The builders of definitions, fields, formats and members run once. They are not inlined or specialised, because a
/// copy for each of their hundreds of uses would be a third of this module's code and of its time to compile.
struct Definition<Result: Sendable>: Sendable {
    private(set) var operation: APIOperation
    private var unwrap: @Sendable (ServiceResult) -> Result? = { _ in nil }

    @inline(never) init(_ id: String, _ summary: String) { operation = APIOperation(id: id, summary: summary) }

    private func with(_ change: (inout APIOperation) -> Void) -> Self {
        var definition = self
        change(&definition.operation)
        return definition
    }

    @inline(never) func note(_ sentence: String) -> Self { with { $0.notes.append(sentence) } }

    @inline(never) var free: Self { with { $0.isFree = true } }

    @inline(never) var everywhere: Self { with { $0.isEverywhere = true } }

    /// `flags` are those of `COMMAND INFO`, separated by blanks.
    @inline(never) func command(_ name: String, _ flags: String) -> Self {
        with { $0.command = (name, flags) }
    }

    /// Fields that the path names in braces stand there. The others stand in the query of a GET or DELETE, and in the
    /// JSON body of other methods.
    @inline(never) func route(_ method: HTTPMethod, _ path: String, status: Int = 200) -> Self {
        with { ($0.route, $0.status) = ((method, path), status) }
    }

    @inline(never) func body(_ size: BodySize, raw: (any AnyField)? = nil) -> Self {
        with { ($0.bodySize, $0.rawBody) = (size, raw?.info) }
    }

    @inline(never) func requestHeaders(_ headers: KeyValuePairs<String, String>) -> Self {
        with { $0.requestHeaders = headers }
    }

    @inline(never) func answerHeaders(_ headers: KeyValuePairs<String, String>) -> Self {
        with { $0.answerHeaders = headers }
    }

    @inline(never) func status(_ status: Int, _ meaning: String) -> Self {
        with { $0.otherStatuses.append((status, meaning)) }
    }

    private func asks(
        _ fields: [any AnyField],
        _ request: @escaping @Sendable (Arguments) throws -> ServiceRequest,
        _ unwrap: @escaping @Sendable (ServiceResult) -> Result?
    ) -> Self {
        var definition = with { ($0.fields, $0.request) = (fields.map(\.info), request) }
        definition.unwrap = unwrap
        return definition
    }

    // MARK: Answers

    /// `pick` takes what is shown out of a result that is no refusal. It may throw a `Problem`.
    @inline(never) @_semantics("optimize.sil.specialize.generic.never")
    func answers<Shown>(_ view: ReplyFormat<Shown>, _ pick: @escaping @Sendable (Result) throws -> Shown?) -> Self {
        answersRESP(view, pick).answersHTTP(view) { result, _ in try pick(result) }
    }

    @inline(never) @_semantics("optimize.sil.specialize.generic.never")
    func answersRESP<Shown>(_ view: ReplyFormat<Shown>, _ pick: @escaping @Sendable (Result) throws -> Shown?) -> Self {
        with {
            $0.respSchema = view.schema
            if view.isBare, case .object(let members, _) = view.schema { $0.respSchema = members[0].schema }
            $0.write = { [unwrap, write = view.write] result, writer in
                guard let result = unwrap(result), let shown = try pick(result) else { return false }
                write(shown, &writer)
                return true
            }
        }
    }

    /// `finish` makes the answer of the JSON where its status or its header fields depend on what is shown.
    @inline(never) @_semantics("optimize.sil.specialize.generic.never")
    func answersHTTP<Shown>(
        _ view: ReplyFormat<Shown>,
        _ pick: @escaping @Sendable (Result, Arguments) throws -> Shown?,
        finish: (@Sendable (Shown, JSONValue) -> HTTPAnswer)? = nil
    ) -> Self {
        with { $0.httpSchema = view.schema }.answersRaw(operation.contentType) { [status = operation.status] in
            guard let shown = try pick($0, $1) else { return nil }
            let json = view.json(shown)
            return finish?(shown, json) ?? .json(status, json)
        }
    }

    @inline(never) func answersRaw(
        _ type: String,
        _ present: @escaping @Sendable (Result, Arguments) throws -> HTTPAnswer?
    ) -> Self {
        with {
            $0.contentType = type
            $0.present = { [unwrap] result, arguments in try unwrap(result).flatMap { try present($0, arguments) } }
        }
    }

    @inline(never) func null(when condition: String) -> Self { with { $0.nullWhen = condition } }

    /// When nothing is picked, RESP answers null and HTTP answers 404.
    @inline(never) func absent(when condition: String, _ problem: (@Sendable (Arguments) throws -> Problem)? = nil)
        -> Self
    {
        null(when: condition).status(404, condition.prefix(1).uppercased() + condition.dropFirst() + ".")
            .with { $0.absence = problem ?? { @Sendable _ in .notFound(condition) } }
    }
}

typealias LockDefinition = Definition<LockResponse>
typealias QueueDefinition = Definition<QueueResult>
typealias CacheDefinition = Definition<CacheResult>
typealias TokenDefinition = Definition<TokenResult>
typealias NodeDefinition = Definition<Never>

extension LockDefinition {
    @inline(never) func takes(_ fields: [any AnyField], _ make: @escaping @Sendable (Arguments) throws -> Request)
        -> Self
    {
        asks(fields, { .lock(try make($0)) }, { if case .lock(.lock(let result)) = $0 { result } else { nil } })
    }
}

extension LockDefinition {
    /// A take has a result of its own, which is shown here instead of by `answers`.
    func takesLock(_ fields: [any AnyField], _ make: @escaping @Sendable (Arguments) throws -> LockTake) -> Self {
        let object = ReplyFormat<(UInt64, Name)>.pair(.number("token"), .name("session"))
        // An array is read alike in both versions of RESP.
        let schema = Schema.array(.oneOf([UInt64.view.schema, .text()]), count: 2...2)
        let array = ReplyFormat<(UInt64, Name)>(schema: schema, json: object.json) { taken, writer in
            writer.array(2)
            writer.integer(taken.0)
            writer.bulk(taken.1.text)
        }
        var take = Definition<(UInt64, Name)>(operation.id, operation.summary).with { $0 = operation }
        take = take.asks(
            fields,
            { .take(try make($0)) },
            { if case .taken(let token, let session) = $0 { (token, session.name) } else { nil } }
        )
        take = take.answersRESP(array) { $0 }.answersHTTP(object) { taken, _ in taken }
        return with { $0 = take.operation }
    }
}

extension QueueDefinition {
    @inline(never) func takes(
        _ fields: [any AnyField],
        _ make: @escaping @Sendable (Arguments) throws -> QueueOperation
    ) -> Self {
        asks(fields, { .queue(try make($0)) }, { if case .queue(let result) = $0 { result } else { nil } })
    }
}

extension CacheDefinition {
    @inline(never) func takes(_ fields: [any AnyField], _ make: @escaping @Sendable (Arguments) throws -> CacheRequest)
        -> Self
    {
        asks(fields, { .cache(try make($0)) }, { if case .cache(let result) = $0 { result } else { nil } })
    }
}

extension TokenDefinition {
    @inline(never) func takes(_ fields: [any AnyField], _ make: @escaping @Sendable (Arguments) throws -> TokenRequest)
        -> Self
    {
        asks(fields, { .token(try make($0)) }, { if case .token(let result) = $0 { result } else { nil } })
    }
}

extension NodeDefinition {
    typealias Serve<Shown> = @Sendable (Arguments, NodeCall) async throws -> Shown

    @inline(never) func takes(_ fields: [any AnyField]) -> Self { with { $0.fields = fields.map(\.info) } }

    /// An operation that says neither this nor `open` needs the grant `all`.
    @inline(never) func permissions(_ permissions: Permission...) -> Self { self.permissions(permissions) }

    @inline(never) func permissions(_ permissions: [Permission]) -> Self { with { $0.permissions = permissions } }

    @inline(never) var open: Self { with { $0.isOpen = true } }

    @inline(never) @_semantics("optimize.sil.specialize.generic.never")
    func serves<Shown>(_ view: ReplyFormat<Shown>, _ serve: @escaping Serve<Shown>) -> Self {
        with { $0.httpSchema = view.schema }.servesRaw(operation.contentType) { [status = operation.status] in
            .json(status, view.json(try await serve($0, $1)))
        }
    }

    @inline(never) func servesRaw(_ type: String, _ serve: @escaping Serve<HTTPAnswer>) -> Self {
        with { ($0.contentType, $0.serve) = (type, serve) }
    }
}

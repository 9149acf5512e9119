// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineAccessCore
import SynclineCacheCore
import SynclineFormats
package import SynclinePrimitives
import SynclineTelemetry

/// An entry of the slow log.
package struct SlowOperation: Sendable, FieldList {
    /// A key, queue, lock or channel.
    private struct Object: Sendable, Hashable, FieldList {
        static var vacant: Object { Object(service: "", name: []) }

        var service: String
        var name: [UInt8]
        var database: Int?

        var permission: Permission { Permission(.read, Service(rawValue: service), name, database: database) }

        mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
            try coder.field(&service)
            try coder.bytes(&name, limit: SlowOperation.nameBytes + 1)
            try coder.field(&database)
        }
    }

    /// No grant is longer, so what is cut off cannot decide who may see the name.
    static let nameBytes = Grant.maxBytes
    static let maxNames = 8
    package static var vacant: SlowOperation { SlowOperation() }

    package var id = 0
    package private(set) var unixMilliseconds: Int64 = 0
    package private(set) var microseconds: Int64 = 0
    package private(set) var command = ""
    /// A script's SHA-1, or the commands of an EXEC.
    package private(set) var detail: String?
    /// The number of names that it leaves out, counting repetitions.
    package private(set) var moreNames = 0
    package internal(set) var address: String?
    package private(set) var principal: String?
    package internal(set) var traceID: String?
    package internal(set) var spanID: String?
    private var objects: [Object] = []

    private init() {}

    init(_ request: ServiceRequest, as command: String, detail: String?, by login: Login, took: TimeAmount) {
        microseconds = took.nanoseconds / 1_000
        unixMilliseconds = WallClock.milliseconds - microseconds / 1_000
        self.command = command
        self.detail = detail
        principal = login.kind == .principal ? login.name : nil
        var named: [Permission] = []
        if case .cache(let asked) = request {
            let keys = asked.firstKeys(Self.maxNames)
            named = keys.first.map { .cache(.read, $0) }
            moreNames = keys.more
            if case .script(let call) = asked { self.detail = call.digest }
        }
        if named.isEmpty { named = request.permissions(of: login).filter { $0.extent == .exact } }
        for permission in named {
            let name = Array(permission.name.prefix(Self.nameBytes + 1))
            let object = Object(service: permission.service?.rawValue ?? "", name: name, database: permission.database)
            guard !objects.contains(object) else { continue }
            if objects.count < Self.maxNames { objects.append(object) } else { moreNames += 1 }
        }
    }

    package var names: [String] {
        objects.map {
            String(decoding: $0.name.prefix(Self.nameBytes), as: UTF8.self)
                + ($0.name.count > Self.nameBytes ? "…" : "")
        }
    }

    /// Who asked is shown by the rule of `CLIENT LIST`.
    func shown(to reader: Login) -> SlowOperation {
        var shown = self
        for place in objects.indices where !reader.may(objects[place].permission) {
            shown.objects[place].name = Array("(hidden)".utf8)
        }
        if principal != reader.name, !reader.may(.node(.admin)) {
            shown.address = nil
            shown.principal = nil
        }
        return shown
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&id)
        try coder.field(&unixMilliseconds)
        try coder.field(&microseconds)
        try coder.field(&command)
        try coder.field(&moreNames)
        try coder.field(&objects)
        for text in [\Self.detail, \.address, \.principal, \.traceID, \.spanID] {
            try coder.field(&self[keyPath: text])
        }
    }
}

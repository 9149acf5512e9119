// SPDX-License-Identifier: Apache-2.0
package import SynclineFormats
import SynclineQueueCore
import SynclineServices

/// A setting of a queue. A row of `all` gives it its RESP option, its JSON member, its place in the statistics, its
/// flag on the command line and its documentation. Its default is that of `QueueSettings`.
package struct QueueSetting: AnyField {
    package static let all: [Self] = [
        Self("LANES n", "lanes", \.lanes, .number(1...UInt64(QueueLimits.lanes)))
            .means("The number of lanes over which the queue is spread. It can only be raised."),
        Self("LEASE ms", "lease_ms", \.leaseMilliseconds, .number(QueueLimits.leaseMilliseconds))
            .means("The time for which a delivery is leased, unless the receive names a lease."),
        Self("MAXATTEMPTS n", "max_attempts", \.maxAttempts, .number(0...QueueLimits.maxAttempts))
            .means("The number of failed attempts after which a message becomes a dead letter; 0 tries forever."),
        Self("DEADLETTER queue", "dead_letter", \.deadLetter, .queue(mayBeEmpty: true))
            .means("The queue to which dead letters move; empty keeps them."),
        Self("MAXLEN n", "max_length", \.maxLength, .number(0...QueueLimits.length))
            .means("The maximum number of messages in each lane of the queue; 0 sets no limit."),
        Self("MAXBYTES n", "max_bytes", \.maxBytes, .number())
            .means("The maximum number of bytes in each lane of the queue; 0 sets no limit."),
        Self("OVERFLOW", "overflow", \.overflow, .word(Overflow.self))
            .means("The policy of a full queue, which either refuses a publish or drops its oldest ready messages."),
        Self("TTL ms", "ttl_ms", \.ttlMilliseconds, .number(0...QueueLimits.delayMilliseconds))
            .means("The lifetime of a message that has none of its own; 0 keeps it forever."),
        Self("DEDUP ms", "dedup_ms", \.dedupMilliseconds, .number(0...QueueLimits.dedupMilliseconds))
            .means("The time for which the queue remembers the deduplication ids of messages."),
        Self("PERKEY n", "per_key", \.perKey, .number(0...QueueLimits.receiveCount))
            .means("The most messages of one key or FIFO group in a receive; with 0, one unless it asks for more."),
    ]

    private(set) var info: FieldInfo
    fileprivate var member: Member<QueueSettings>
    private let read: @Sendable (Arguments) throws -> QueueSettingsChange

    private init<Value: ReplyFormatted>(
        _ syntax: String,
        _ json: String,
        _ path: any WritableKeyPath<QueueSettings, Value> & Sendable,
        _ type: FieldType<Value>
    ) {
        let field = Field(syntax, json: json, type).or(QueueSettings()[keyPath: path])
        info = field.info
        member = Member(json, { $0[keyPath: path] })
        read = { given in
            let value = try given[field]
            return { $0[keyPath: path] = value }
        }
    }

    private func means(_ sentence: String) -> Self {
        var setting = self
        (setting.info.help, setting.member.properties[0].help) = (sentence, sentence)
        return setting
    }

    /// The setting for an update, which leaves a setting that it does not name as it is.
    var withoutDefault: Self {
        var setting = self
        setting.info.defaultValue = nil
        return setting
    }

    static func change(_ given: Arguments) throws -> QueueSettingsChange {
        let changes = try all.filter { given.has($0.info.id) }.map { try $0.read(given) }
        return { settings in for change in changes { change(&settings) } }
    }

    // The command line makes its flags from these.
    package var word: String { info.word }
    package var name: String { info.json }
    package var help: String { info.help }
    package var defaultValue: JSONValue? { info.defaultValue }
    package var placeholder: String { String(info.syntax.dropFirst(word.count + 1)) }
    package var choices: [String] { if case .words(let words) = info.schema { words } else { [] } }
}

extension QueueSettings: ReplyFormatted {
    static let view = ReplyFormat.record(QueueSetting.all.map(\.member), named: "QueueSettings")
}

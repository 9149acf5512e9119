// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore

extension Command {
    static let expiries: [Command] = [
        Command(
            "EXPIRE key seconds [NX|XX|GT|LT]",
            flags: [.write, .fast],
            does: "Sets a key's lifetime in seconds and returns 1 if it did."
        ) { try $0.expire(in: .seconds, isMoment: false) },
        Command(
            "PEXPIRE key ms [NX|XX|GT|LT]",
            flags: [.write, .fast],
            does: "Sets a key's lifetime in milliseconds and returns 1 if it did."
        ) { try $0.expire(in: .milliseconds, isMoment: false) },
        Command(
            "EXPIREAT key unix-seconds [NX|XX|GT|LT]",
            flags: [.write, .fast],
            does: "Sets the moment when a key expires and returns 1 if it did."
        ) { try $0.expire(in: .seconds, isMoment: true) },
        Command(
            "PEXPIREAT key unix-ms [NX|XX|GT|LT]",
            flags: [.write, .fast],
            does: "Sets the moment when a key expires and returns 1 if it did."
        ) { try $0.expire(in: .milliseconds, isMoment: true) },
        Command(
            "EXPIRETIME key",
            flags: [.readOnly, .fast, .look],
            does: "Returns when a key expires in Unix seconds, -1 if it never does, or -2 if it does not exist."
        ) { try .read($0.key(), as: .expiry(isSeconds: true)) },
        Command(
            "PEXPIRETIME key",
            flags: [.readOnly, .fast, .look],
            does: "Does what EXPIRETIME does, in milliseconds."
        ) { try .read($0.key(), as: .expiry(isSeconds: false)) },
        Command("PERSIST key", flags: [.write, .fast], does: "Removes a key's expiry and returns 1 if it had one.") {
            try .write($0.key(), .expire(.never, condition: .hasOne, wantsValue: false))
        },
        Command(
            "TTL key",
            flags: [.readOnly, .fast, .look],
            does: "Returns the seconds that a key has left, -1 if it never expires, or -2 if it does not exist."
        ) { try .read($0.key(), as: .timeToLive(isSeconds: true)) },
        Command("PTTL key", flags: [.readOnly, .fast, .look], does: "Does what TTL does, in milliseconds.") {
            try .read($0.key(), as: .timeToLive(isSeconds: false))
        },
    ]
}

/// A unit of time, by its milliseconds.
enum TimeUnit: Int64 {
    case milliseconds = 1
    case seconds = 1_000
}

extension Words {
    /// Reads a span or a Unix time.
    mutating func expiry(in unit: TimeUnit, isMoment: Bool = false, from least: Int = .min) throws(RedisError)
        -> ExpiryChange
    {
        let amount = try integer()
        let (milliseconds, overflows) = Int64(amount).multipliedReportingOverflow(by: unit.rawValue)
        guard amount >= least, !overflows, isMoment || milliseconds <= .max - now else {
            throw RedisError("invalid expire time in '\(command.name.lowercased())' command")
        }
        guard isMoment else { return .after(milliseconds) }
        return context.isUpgraded ? .at(max(0, milliseconds)) : .after(milliseconds.subtractingClamped(now))
    }

    fileprivate mutating func expire(in unit: TimeUnit, isMoment: Bool) throws(RedisError) -> ParsedCommand {
        let key = try key()
        var amount = try postpone()
        let condition = try expiryCondition()
        let expiry = try amount.expiry(in: unit, isMoment: isMoment)
        return .write(key, .expire(expiry, condition: condition, wantsValue: false))
    }

    private mutating func expiryCondition() throws(RedisError) -> ExpiryCondition {
        guard !isEmpty else { return .always }
        var given: Set<String> = []
        while !isEmpty {
            let word = quoted()
            guard ["NX", "XX", "GT", "LT"].contains(word.uppercased()) else {
                throw RedisError("Unsupported option \(word)")
            }
            given.insert(word.uppercased())
        }
        switch given.sorted().joined(separator: " ") {
        case "NX": return .hasNone
        case "XX": return .hasOne
        case "GT": return .greater
        case "LT": return .less
        case "GT XX": return .hasOneAndGreater
        case "LT XX": return .hasOneAndLess
        default:
            let options = given.contains("NX") ? "NX and XX, GT or LT" : "GT and LT"
            throw RedisError("\(options) options at the same time are not compatible")
        }
    }
}

extension Int64 {
    fileprivate func subtractingClamped(_ other: Int64) -> Int64 {
        let (difference, overflow) = subtractingReportingOverflow(other)
        return overflow ? (self < 0 ? .min : .max) : difference
    }
}

// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization
import SynclineAccessCore
import SynclineLoopSupport

/// A record of the clients that have no token, by their addresses. Any thread may ask it.
package final class AnonymousClients: Sendable {
    private final class Record: Sendable {
        let bucket: RateBucket
        let seats = Budget(limit: AnonymousClients.seatsPerAddress)
        let failures = Mutex((since: NIODeadline.distantPast, count: 0))

        init(_ bucket: RateBucket) { self.bucket = bucket }
    }

    static let seatsPerAddress = 256
    /// The time that a RESP connection has to log in.
    package static let patience = TimeAmount.seconds(10)
    /// The short time given to a connection that finds no seat. To refuse it would let anonymous clients lock everybody
    /// out, since every client is anonymous at first.
    package static let shortPatience = TimeAmount.seconds(1)
    private static let freeFailures = 10

    private let rates: Principal.Limits
    private let records = Mutex(NetworkTable<Record>())

    init(rates: Principal.Limits) { self.rates = rates }

    private func record(_ address: ClientAddress) -> Record {
        records.withLock { $0.value(for: address.network) { Record(RateBucket(Principal.Limits(), defaults: rates)) } }
    }

    func bucket(of address: ClientAddress) -> RateBucket { record(address).bucket }

    /// Takes one of the address's seats and one of `all`. The result is empty if either has none left.
    func seat(for address: ClientAddress, among all: Budget) -> [Budget.Part] {
        guard let own = record(address).seats.take(1), let common = all.take(1) else { return [] }
        return [own, common]
    }

    /// Returns how late the failure is answered. Good tokens are never delayed, or anybody could lock others out.
    func noteFailure(of address: ClientAddress, at now: NIODeadline) -> TimeAmount {
        let excess = record(address).failures.withLock { failures in
            if failures.count == 0 || now - failures.since >= .minutes(1) { failures = (now, 0) }
            failures.count += 1
            return failures.count - Self.freeFailures
        }
        return excess <= 0 ? .zero : min(.milliseconds(125 << Int64(min(excess, 6))), .seconds(5))
    }
}

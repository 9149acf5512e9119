// SPDX-License-Identifier: Apache-2.0

/// A reservation counts one holder's growing memory against an allowance that the whole node shares. It is counted in
/// whole units, so that ordinary amounts cost no access to shared memory.
struct Reservation {
    static let unit = RESPServerConfiguration.partialUnit

    private var parts: [Allowance.Part] = []
    private var units = 0

    /// Returns false if the allowance has not that much left.
    mutating func grow(to bytes: Int, from allowance: Allowance) -> Bool {
        let more = bytes / Self.unit - units
        guard more > 0 else { return true }
        guard let part = allowance.take(more) else { return false }
        parts.append(part)
        units += more
        return true
    }
}

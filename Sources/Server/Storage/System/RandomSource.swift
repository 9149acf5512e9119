// SPDX-License-Identifier: Apache-2.0

/// A node's random numbers: the system's, or those of a simulation's seed.
package struct RandomSource: Sendable {
    package static let system = RandomSource { .random(in: .min ... .max) }

    package let next: @Sendable () -> UInt64

    package init(next: @escaping @Sendable () -> UInt64) { self.next = next }

    package func number(in range: Range<UInt64>) -> UInt64 {
        range.lowerBound + next().multipliedFullWidth(by: range.upperBound - range.lowerBound).high
    }
}

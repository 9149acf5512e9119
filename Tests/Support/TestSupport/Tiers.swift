// SPDX-License-Identifier: Apache-2.0
import Foundation
package import Testing

/// How far the tests go. Each tier includes those before it.
package enum Tier: String {
    case quick, slow, deep

    /// The tier that `SYNCLINE_TIER` asks for.
    package static let current: Tier = {
        let name = ProcessInfo.processInfo.environment["SYNCLINE_TIER"] ?? "quick"
        guard let tier = Tier(rawValue: name) else { fatalError("SYNCLINE_TIER must be quick, slow or deep.") }
        return tier
    }()
}

// scripts/checks knows these traits by their reasons.
extension Trait where Self == ConditionTrait {
    /// A test of the cores or of storage that takes seconds without optimisation.
    package static var slow: Self { .disabled(if: Tier.current == .quick, "make test-slow runs it") }

    /// A search that needs the optimised build with planted bugs.
    package static var deep: Self { .enabled(if: Tier.current == .deep, "make test-deep runs it") }
}

/// A suite whose tests are `.slow` unless they have the tag `.quick`.
package struct MostlySlow: SuiteTrait, TestTrait {
    package let isRecursive = true

    package init() {}

    package func prepare(for test: Test) async throws {
        if !test.isSuite, !test.tags.contains(.quick) { try await ConditionTrait.slow.prepare(for: test) }
    }
}

extension Tag {
    /// A cluster test that `make test` runs too, on the debug program.
    @Tag package static var quick: Self

    /// A cluster test that judges elections or deadlines, and so runs with no other test beside it.
    @Tag package static var alone: Self
}

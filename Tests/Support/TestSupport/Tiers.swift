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

/// The condition that skips a test whose tags ask for a later tier. scripts/checks selects tests by their tags, which
/// a plain `swift test` cannot do.
package struct TierCondition: SuiteTrait, TestTrait {
    package let isRecursive = true

    package func prepare(for test: Test) async throws {
        guard !test.isSuite, !test.tags.contains(.quick) else { return }
        let condition: ConditionTrait =
            test.tags.contains(.deep)
            ? .enabled(if: Tier.current == .deep, "make test-deep runs it")
            : .disabled(if: test.tags.contains(.slow) && Tier.current == .quick, "make test-slow runs it")
        try await condition.prepare(for: test)
    }
}

extension Trait where Self == TierCondition {
    package static var tiered: Self { TierCondition() }
}

extension Tag {
    /// A known case that takes seconds without optimisation.
    @Tag package static var slow: Self

    /// A search, which runs in the optimised build with planted bugs.
    @Tag package static var deep: Self

    /// A test that only drives the simulator's program, and is given its release build.
    @Tag package static var seeds: Self

    /// A cluster test that `make test` runs too, on the debug program.
    @Tag package static var quick: Self

    /// A cluster test that judges elections or deadlines, and so runs with no other test beside it.
    @Tag package static var alone: Self
}

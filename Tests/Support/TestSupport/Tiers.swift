// SPDX-License-Identifier: Apache-2.0
import Foundation
package import Testing

package let isQuickTier = ProcessInfo.processInfo.environment["SYNCLINE_QUICK"] == "1"

extension Trait where Self == ConditionTrait {
    /// A test of the cores or of storage that takes seconds without optimisation. `make test` and `make core` leave it
    /// out, and scripts/checks knows it by its reason.
    package static var slow: Self {
        .disabled(if: isQuickTier, "make test-slow runs it")
    }
}

extension Tag {
    /// A cluster test that `make test` runs too, on the debug program.
    @Tag package static var quick: Self

    /// A cluster test that judges elections or deadlines, and so runs with no other test beside it.
    @Tag package static var alone: Self
}

// SPDX-License-Identifier: Apache-2.0

/// A mistake that a test build can switch on, to see that the simulator finds it.
package protocol Plantable: RawRepresentable<String> {}

extension Plantable {
    /// It is the constant false in every other build.
    @inline(__always) package var isPlanted: Bool {
        #if PLANTED_BUGS
            Planting.name.get().map { $0 == rawValue } ?? false
        #else
            false
        #endif
    }
}

#if PLANTED_BUGS
    package enum Planting {
        /// The bug of the simulation that runs on this thread.
        package static let name = TaskLocal<String?>(wrappedValue: nil)
    }
#endif

// SPDX-License-Identifier: Apache-2.0

/// Returns the first position from `low` up to `high` for which `isBefore` is false, or `high` when there is none.
/// `isBefore` must be false for all later positions too.
@inline(__always)
package func partitionPoint(from low: Int = 0, to high: Int, _ isBefore: (Int) -> Bool) -> Int {
    var (low, high) = (low, high)
    while low < high {
        let middle = (low &+ high) >> 1
        if isBefore(middle) { low = middle &+ 1 } else { high = middle }
    }
    return low
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts

/// The estimator of Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches" (2017), which Redis
/// uses too. Only the client's node computes it, so no replica depends on floating point.
extension HyperLogLog {
    static func estimate(ofUnion reads: [CacheRead]) throws(CacheRefusal) -> Int {
        let counters = try reads.filter { $0.value != nil }.map { read throws(CacheRefusal) in
            guard read.collection == nil else { throw .wrongType }
            return try HyperLogLog(read.value)
        }
        if reads.count == 1, let known = counters.first?.knownCount { return Int(known) }
        let histogram = histogram(of: try registers(ofUnion: counters))
        let size = Double(registerCount)
        var sum = size * tau(1 - histogram[highestValue] / size)
        for value in (1..<highestValue).reversed() { sum = (sum + histogram[value]) / 2 }
        sum += size * sigma(histogram[0] / size)
        let alpha = 0.721_347_520_444_481_7
        return Int(exactly: (alpha * size * size / sum).rounded()) ?? .max
    }

    /// Neighbours are often equal, so they are counted apart. Otherwise each addition would wait for the one before.
    private static func histogram(of registers: [UInt8]) -> [Double] {
        let (values, lanes) = (64, 4)
        var counts = [UInt16](repeating: 0, count: values * lanes)
        counts.withUnsafeMutableBufferPointer { counts in
            registers.withUnsafeBufferPointer { registers in
                for first in stride(from: 0, to: registers.count, by: lanes) {
                    for lane in 0..<lanes { counts[Int(registers[first &+ lane]) &* lanes &+ lane] &+= 1 }
                }
            }
        }
        return (0..<values).map { Double(counts[$0 * lanes..<($0 + 1) * lanes].reduce(0, +)) }
    }

    /// The correction for the share of registers that are still zero.
    private static func sigma(_ share: Double) -> Double {
        guard share < 1 else { return .infinity }
        var power = share
        var weight = 1.0
        var sum = share
        while true {
            power *= power
            guard sum + power * weight != sum else { return sum }
            sum += power * weight
            weight *= 2
        }
    }

    /// The correction for the share of registers that are not yet at their highest.
    private static func tau(_ share: Double) -> Double {
        guard share > 0, share < 1 else { return 0 }
        var root = share
        var weight = 1.0
        var sum = 1 - share
        while true {
            root = root.squareRoot()
            weight /= 2
            let term = (1 - root) * (1 - root) * weight
            guard sum - term != sum else { return sum / 3 }
            sum -= term
        }
    }
}

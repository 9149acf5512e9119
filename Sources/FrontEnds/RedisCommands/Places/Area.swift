// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclineCollectionCore

/// A circle or a box on the earth.
struct Area: Surroundings {
    var center = Place(longitude: 0, latitude: 0)
    /// The metres from the center to the edge, along a parallel and along a meridian.
    let across: Double
    let along: Double
    let isCircle: Bool
    /// The metres of the unit in which distances are told.
    let unit: Double

    func moved(to center: Score) -> any Surroundings {
        var moved = self
        moved.center = Place(center)
        return moved
    }

    func distance(to score: Score) -> Double? {
        let place = Place(score)
        let distance = center.distance(to: place)
        guard !isCircle else { return distance <= across ? distance / unit : nil }
        let corner = Place(longitude: center.longitude, latitude: place.latitude)
        return center.distance(to: corner) <= along && corner.distance(to: place) <= across ? distance / unit : nil
    }

    /// The steps east and north from the center's cell, in the order in which Redis searches the cells.
    private static let neighbours: [(east: Int, north: Int)] = [
        (0, 0), (0, 1), (0, -1), (1, 0), (-1, 0), (1, 1), (-1, 1), (1, -1), (-1, -1),
    ]
    /// Half the length of the equator on a map, in metres.
    private static let mapRadius: Double = 20_037_726.37

    /// The size of the cells that Redis searches, which decides the order of an answer that is not sorted.
    private var cellBits: Int {
        let radius = isCircle ? across : (across * across + along * along).squareRoot()
        let latitude = abs(center.latitude)
        let doublings = sequence(first: radius) { $0 * 2 }.prefix(64).prefix { $0 < Self.mapRadius }.count
        let bits = min(max(doublings - 1 - (latitude > 80 ? 2 : latitude > 66 ? 1 : 0), 1), Place.bits)
        let height = (along / Place.earthRadius).degrees
        let width = (across / Place.earthRadius / cos((latitude + height).radians)).degrees
        func reaches(_ reach: Double, from middle: Double, in range: ClosedRange<Double>) -> Bool {
            let count = 1 << bits
            let cell = Int(Place.cell(of: middle, in: range, bits: bits))
            let size = (range.upperBound - range.lowerBound) / Double(count)
            return range.lowerBound + Double((cell + 1) % count + 1) * size >= middle + reach
                && range.lowerBound + Double((cell + count - 1) % count) * size <= middle - reach
        }
        let fits =
            reaches(height, from: center.latitude, in: Place.latitudes)
            && reaches(width, from: center.longitude, in: Place.longitudes)
        return fits ? bits : max(1, bits - 1)
    }

    /// The scores of a cell follow each other, so a few cells that cover the area are a few ranges.
    var ranges: [Selection] {
        let height = (along / Place.earthRadius).degrees
        let south = max(center.latitude - height, Place.latitudes.lowerBound)
        let north = min(center.latitude + height, Place.latitudes.upperBound)
        // A degree is shortest at the edge that is nearest to a pole.
        let sine = sin(min(across / Place.earthRadius, .pi) / 2) / cos(max(-south, north).radians)
        let width = 2 * asin(min(1, sine)).degrees
        let share = max(width / 360, height / (2 * Place.latitudes.upperBound))
        // Near a pole, Redis' cells are too small to cover the area.
        let bits = min(cellBits, Int(min(max(-log2(share), 0), Double(Place.bits))) + 1)
        func cells(_ low: Double, _ high: Double, in range: ClosedRange<Double>) -> ClosedRange<UInt64> {
            Place.cell(
                of: max(low, range.lowerBound),
                in: range,
                bits: bits
            )...Place.cell(of: min(high, range.upperBound), in: range, bits: bits)
        }
        // The area may reach over the 180th meridian.
        let columns = [center.longitude - 360, center.longitude, center.longitude + 360]
            .filter { abs($0) - width <= 180 }.flatMap { cells($0 - width, $0 + width, in: Place.longitudes) }
        let hashes = Set(columns).flatMap { column in
            cells(south, north, in: Place.latitudes).map { Place.hash(column: column, row: $0) }
        }
        func moved(_ degrees: Double, in range: ClosedRange<Double>, by steps: Int) -> UInt64 {
            UInt64(Int(Place.cell(of: degrees, in: range, bits: bits)) + steps + 1 << bits) % (1 << bits)
        }
        let first = Self.neighbours.map {
            Place.hash(
                column: moved(center.longitude, in: Place.longitudes, by: $0.east),
                row: moved(center.latitude, in: Place.latitudes, by: $0.north)
            )
        }
        func order(_ hash: UInt64) -> (Int, UInt64) { (first.firstIndex(of: hash) ?? first.count, hash) }
        let shift = 2 * (Place.bits - bits)
        return hashes.sorted { order($0) < order($1) }.map {
            Selection(.keys(start: Score(hash: $0 << shift).bytes, end: Score(hash: ($0 + 1) << shift).bytes))
        }
    }
}

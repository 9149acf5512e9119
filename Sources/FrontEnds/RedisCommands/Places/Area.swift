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

    /// The scores of a cell follow each other, so a few cells that cover the area are a few ranges.
    var ranges: [Selection] {
        let height = (along / Place.earthRadius).degrees
        let south = max(center.latitude - height, Place.latitudes.lowerBound)
        let north = min(center.latitude + height, Place.latitudes.upperBound)
        // A degree is shortest at the edge that is nearest to a pole.
        let sine = sin(min(across / Place.earthRadius, .pi) / 2) / cos(max(-south, north).radians)
        let width = 2 * asin(min(1, sine)).degrees
        let share = max(width / 360, height / (2 * Place.latitudes.upperBound))
        let bits = Int(min(max(-log2(share), 0), Double(Place.bits)))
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
        let shift = 2 * (Place.bits - bits)
        return hashes.sorted().map {
            Selection(.keys(start: Score(hash: $0 << shift).bytes, end: Score(hash: ($0 + 1) << shift).bytes))
        }
    }
}

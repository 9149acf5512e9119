// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

/// The form that Redis gives to an answer about places.
package enum PlaceShape: Sendable, Equatable {
    /// What is shown of a member that a search has found, beside its name.
    package struct Details: OptionSet, Sendable {
        package let rawValue: UInt8

        package init(rawValue: UInt8) { self.rawValue = rawValue }

        static let distance = Details(rawValue: 1)
        static let hash = Details(rawValue: 2)
        static let coordinates = Details(rawValue: 4)
    }

    case coordinates, hashes
    /// The distance between two members, in a unit of so many metres.
    case distance(unit: Double)

    func write(_ scores: [[UInt8]?], into sink: inout some ReplySink) {
        let places = scores.map { $0.map { Place(Score(bytes: $0)) } }
        if case .distance(let unit) = self {
            guard let first = places[0], let second = places[1] else { return sink.null() }
            return sink.write(distance: first.distance(to: second) / unit)
        }
        sink.array(places.count)
        for place in places {
            switch (place, self) {
            case (let place?, .hashes): sink.bulk(place.text)
            case (let place?, _): sink.write(place)
            case (nil, .hashes): sink.null()
            case (nil, _): sink.nullArray()
            }
        }
    }
}

extension ReplySink {
    /// Writes a member of the answer of a `NearbySearch`.
    mutating func write(found: Bytes, distance: Bytes, with details: PlaceShape.Details) {
        let score = Score(bytes: found)
        if !details.isEmpty { array(1 + details.rawValue.nonzeroBitCount) }
        bulk(Bytes(rebasing: found.dropFirst(8)))
        if details.contains(.distance) { write(distance: Score(bytes: distance).number) }
        if details.contains(.hash) { integer(Int(clamping: score.hash)) }
        if details.contains(.coordinates) { write(Place(score)) }
    }

    fileprivate mutating func write(distance: Double) { bulk(distance.digits(decimals: 4)) }

    fileprivate mutating func write(_ place: Place) {
        array(2)
        for degrees in [place.longitude, place.latitude] {
            var digits = degrees.digits(decimals: 17)
            while digits.last == UInt8(ascii: "0") { digits.removeLast() }
            if digits.last == UInt8(ascii: ".") { digits.removeLast() }
            double(digits: digits)
        }
    }
}

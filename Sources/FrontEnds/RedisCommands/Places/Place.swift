// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclineCollectionCore

/// A point on the earth, in degrees. Its score has Redis' geohash: 26 bits of each coordinate, taken in turns.
struct Place: Sendable, Equatable {
    static let bits = 26
    static let longitudes = -180.0...180.0
    /// The limits of the Mercator projection of maps.
    static let latitudes = -85.05112878...85.05112878
    /// The radius that Redis takes, in metres.
    static let earthRadius = 6_372_797.560856

    let longitude: Double
    let latitude: Double

    /// Returns the number of a coordinate's cell, among two to the power of `bits` in the range.
    static func cell(of degrees: Double, in range: ClosedRange<Double>, bits: Int = bits) -> UInt64 {
        UInt64((degrees - range.lowerBound) / (range.upperBound - range.lowerBound) * Double(1 << bits))
    }

    static func hash(column: UInt64, row: UInt64) -> UInt64 {
        (0..<32).reduce(0) { $0 | (row >> $1 & 1) << (2 * $1) | (column >> $1 & 1) << (2 * $1 + 1) }
    }

    private func hash(latitudes: ClosedRange<Double>) -> UInt64 {
        Self.hash(column: Self.cell(of: longitude, in: Self.longitudes), row: Self.cell(of: latitude, in: latitudes))
    }

    var score: Score { Score(hash: hash(latitudes: Self.latitudes)) }

    /// The usual geohash, whose latitudes reach the poles. The score has no bits for its last letter.
    var text: [UInt8] {
        let letters = Array("0123456789bcdefghjkmnpqrstuvwxyz".utf8)
        let hash = hash(latitudes: -90...90)
        return (1...10).map { letters[Int(hash >> (52 - 5 * $0) & 31)] } + [letters[0]]
    }

    /// Returns the metres along a great circle, by the haversine formula.
    func distance(to other: Place) -> Double {
        let across = sin((other.longitude.radians - longitude.radians) / 2)
        guard across != 0 else { return Self.earthRadius * abs(other.latitude.radians - latitude.radians) }
        let along = sin((other.latitude.radians - latitude.radians) / 2)
        let square = along * along + cos(latitude.radians) * cos(other.latitude.radians) * across * across
        return 2 * Self.earthRadius * asin(min(1, square.squareRoot()))
    }
}

extension Place {
    /// The middle of the score's cell.
    init(_ score: Score) {
        let hash = score.hash
        func middle(ofBitsFrom first: Int, in range: ClosedRange<Double>) -> Double {
            let cell = (0..<32).reduce(UInt64(0)) { $0 | (hash >> (2 * $1 + first) & 1) << $1 }
            func edge(_ cell: UInt64) -> Double {
                range.lowerBound + Double(cell) / Double(1 << Self.bits) * (range.upperBound - range.lowerBound)
            }
            return min((edge(cell) + edge(cell + 1)) / 2, range.upperBound)
        }
        longitude = middle(ofBitsFrom: 1, in: Self.longitudes)
        latitude = middle(ofBitsFrom: 0, in: Self.latitudes)
    }
}

extension Score {
    init(hash: UInt64) { self = Score(Double(hash)) ?? .zero }

    /// ZADD may have given the member any score.
    var hash: UInt64 { UInt64(exactly: number.rounded(.towardZero)) ?? 0 }
}

extension Double {
    var radians: Double { self * (.pi / 180) }
    var degrees: Double { self / (.pi / 180) }

    /// Returns its digits with so many of them behind the point.
    func digits(decimals: Int32) -> [UInt8] {
        var text = [CChar](repeating: 0, count: 400)
        let length = withVaList([decimals, self]) { vsnprintf(&text, 400, "%.*f", $0) }
        return text.prefix(Int(length)).map(UInt8.init(bitPattern:))
    }
}

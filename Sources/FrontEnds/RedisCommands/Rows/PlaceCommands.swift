// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore

extension Command {
    private static let found = "[WITHCOORD] [WITHDIST] [WITHHASH]"
    private static let order = "[ASC|DESC] [COUNT n [ANY]]"
    private static let stored = "[STORE destination|STOREDIST destination]"
    private static let area =
        "[FROMMEMBER member|FROMLONLAT longitude latitude] [BYRADIUS radius unit|BYBOX width height unit]"

    static let places: [Command] = [
        Command(
            "GEOADD key [NX|XX] [CH] longitude latitude member [longitude latitude member …]",
            on: .sortedSet,
            flags: [.write, .needsRoom],
            does: "Stores places in a sorted set and returns how many are new."
        ) { try $0.call($0.key(), $0.newPlaces()) },
        Command("GEOPOS key [member …]", on: .sortedSet, flags: .readOnly, does: "Returns coordinates.") {
            try $0.call($0.key(), .values(of: $0.all()), as: .places(.coordinates))
        },
        Command("GEOHASH key [member …]", on: .sortedSet, flags: .readOnly, does: "Returns their geohashes.") {
            try $0.call($0.key(), .values(of: $0.all()), as: .places(.hashes))
        },
        Command(
            "GEODIST key member member [unit]",
            on: .sortedSet,
            flags: .readOnly,
            does: "Returns the distance between two members, in M, KM, FT or MI."
        ) {
            guard $0.rest.count <= 4 else { throw RedisError.syntax }
            return try $0.call(
                $0.key(),
                .values(of: $0.next(2)),
                as: .places(.distance(unit: $0.isEmpty ? 1 : $0.unit()))
            )
        },
        Command(
            "GEOSEARCH key \(area) \(order) \(found)",
            on: .sortedSet,
            flags: .readOnly,
            arity: -7,
            does: "Returns the members in a circle or a box. It needs a center and a shape."
        ) { try $0.search(PlaceQuery(source: $0.key(), takesArea: true)) },
        Command(
            "GEOSEARCHSTORE destination source \(area) \(order) [STOREDIST]",
            on: .sortedSet,
            flags: [.write, .needsRoom],
            keys: .two,
            arity: -8,
            does: "Stores them and returns their number."
        ) { try $0.search(PlaceQuery(target: $0.key(), source: $0.key(), takesArea: true)) },
        Command(
            "GEORADIUS key longitude latitude radius unit \(found) \(order) \(stored)",
            on: .sortedSet,
            flags: [.write, .needsRoom],
            keys: .firstAndStored,
            does: "Does what GEOSEARCH or GEOSEARCHSTORE does with FROMLONLAT and BYRADIUS."
        ) { try $0.searchCircle(isAroundMember: false) },
        Command(
            "GEORADIUS_RO key longitude latitude radius unit \(found) \(order)",
            on: .sortedSet,
            flags: .readOnly,
            does: "Does the same, and cannot store."
        ) { try $0.searchCircle(isAroundMember: false) },
        Command(
            "GEORADIUSBYMEMBER key member radius unit \(found) \(order) \(stored)",
            on: .sortedSet,
            flags: [.write, .needsRoom],
            keys: .firstAndStored,
            does: "Does what GEORADIUS does, around a member."
        ) { try $0.searchCircle(isAroundMember: true) },
        Command(
            "GEORADIUSBYMEMBER_RO key member radius unit \(found) \(order)",
            on: .sortedSet,
            flags: .readOnly,
            does: "Does the same, and cannot store."
        ) { try $0.searchCircle(isAroundMember: true) },
    ]
}

/// The arguments of a search, as far as they have been read.
private struct PlaceQuery {
    var target: CacheKey?
    let source: CacheKey
    /// Whether options name the center and the shape.
    let takesArea: Bool
    var place: Place?
    var member: [UInt8]?
    var area: Area?
    var details: PlaceShape.Details = []
    var storesDistances = false
    var isFarthestFirst: Bool?
    var limit: Int?
    var takesAny = false
}

extension Words {
    private static let units: KeyValuePairs<StaticString, Double> = ["M": 1, "KM": 1_000, "FT": 0.3048, "MI": 1_609.34]
    private static let details: KeyValuePairs<StaticString, PlaceShape.Details> = [
        "WITHDIST": .distance, "WITHHASH": .hash, "WITHCOORD": .coordinates,
    ]
    private static let addOptions: KeyValuePairs<StaticString, ScoreOptions> = [
        "NX": .onlyNew, "XX": .onlyExisting, "CH": .countsChanged,
    ]

    fileprivate mutating func newPlaces() throws(RedisError) -> CollectionOperation.Action {
        var options: ScoreOptions = []
        while let option = Self.addOptions.first(where: { take($0.key) }) { options.insert(option.value) }
        guard !isEmpty, rest.count.isMultiple(of: 3), !options.contains([.onlyNew, .onlyExisting]) else {
            throw .syntax
        }
        var members: [Member] = []
        while !isEmpty {
            let score = try place().score
            members.append(Member(name: try next(), value: score.bytes))
        }
        return .score(members, options)
    }

    private mutating func place() throws(RedisError) -> Place {
        let place = try Place(longitude: score().number, latitude: score().number)
        guard Place.longitudes.contains(place.longitude), Place.latitudes.contains(place.latitude) else {
            let pair = [place.longitude, place.latitude].map { Self.text($0.digits(decimals: 6)) }
            throw RedisError("invalid longitude,latitude pair \(pair[0]),\(pair[1])")
        }
        return place
    }

    /// Returns the unit's metres.
    fileprivate mutating func unit() throws(RedisError) -> Double {
        guard let unit = Self.units.first(where: { take($0.key) }) else {
            throw RedisError("unsupported unit provided. please use M, KM, FT, MI")
        }
        return unit.value
    }

    private mutating func circle() throws(RedisError) -> Area {
        let radius = try score(else: RedisError("need numeric radius")).number
        guard radius >= 0 else { throw RedisError("radius cannot be negative") }
        let unit = try unit()
        return Area(across: radius * unit, along: radius * unit, isCircle: true, unit: unit)
    }

    private mutating func box() throws(RedisError) -> Area {
        let width = try score(else: RedisError("need numeric width")).number
        let height = try score(else: RedisError("need numeric height")).number
        guard min(width, height) >= 0 else { throw RedisError("height or width cannot be negative") }
        let unit = try unit()
        return Area(across: width * unit / 2, along: height * unit / 2, isCircle: false, unit: unit)
    }

    fileprivate mutating func searchCircle(isAroundMember: Bool) throws(RedisError) -> ParsedCommand {
        var query = PlaceQuery(source: try key(), takesArea: false)
        if isAroundMember { query.member = try next() } else { query.place = try place() }
        query.area = try circle()
        return try search(query)
    }

    private mutating func readOption(into query: inout PlaceQuery) throws(RedisError) {
        let isWrite = command.flags.contains(.write)
        if let detail = Self.details.first(where: { take($0.key) }) {
            query.details.insert(detail.value)
        } else if take("ANY") {
            query.takesAny = true
        } else if take("COUNT", followedBy: 1) {
            query.limit = try integer()
            guard query.limit ?? 0 > 0 else { throw RedisError("COUNT must be > 0") }
        } else if isWrite, take("STOREDIST", followedBy: query.takesArea ? 0 : 1) {
            if !query.takesArea { query.target = try key() }
            query.storesDistances = true
        } else if isWrite, !query.takesArea, take("STORE", followedBy: 1) {
            query.target = try key()
            query.storesDistances = false
        } else if query.takesArea, query.place == nil, take("FROMMEMBER", followedBy: 1) {
            query.member = try next()
        } else if query.takesArea, query.member == nil, take("FROMLONLAT", followedBy: 2) {
            query.place = try place()
        } else if query.takesArea, query.area?.isCircle != false, take("BYRADIUS", followedBy: 2) {
            query.area = try circle()
        } else if query.takesArea, query.area?.isCircle != true, take("BYBOX", followedBy: 3) {
            query.area = try box()
        } else {
            query.isFarthestFirst = try choose("DESC", or: "ASC")
        }
    }

    fileprivate mutating func search(_ query: PlaceQuery) throws(RedisError) -> ParsedCommand {
        var query = query
        while !isEmpty { try readOption(into: &query) }
        guard query.target == nil || query.details.isEmpty else {
            let subject = query.takesArea ? command.name : "STORE option in GEORADIUS"
            throw RedisError("\(subject) is not compatible with WITHDIST, WITHHASH and WITHCOORD options")
        }
        guard query.place != nil || query.member != nil else {
            throw RedisError("exactly one of FROMMEMBER or FROMLONLAT can be specified for \(arguments.quoted(0))")
        }
        guard var area = query.area else {
            throw RedisError("exactly one of BYRADIUS and BYBOX can be specified for \(arguments.quoted(0))")
        }
        guard !query.takesAny || query.limit != nil else {
            throw RedisError("the ANY argument requires COUNT argument")
        }
        if let place = query.place { area.center = place }
        var search = NearbySearch(in: area)
        search.center = query.member
        search.isSorted = query.isFarthestFirst != nil || query.limit != nil && !query.takesAny
        search.isFarthestFirst = query.isFarthestFirst == true
        search.limit = query.limit ?? .max
        search.takesAny = query.takesAny
        search.isByRadiusCommand = !query.takesArea
        if query.target != nil { search.goal = query.storesDistances ? .storeDistances : .storePlaces }
        let keys = [query.source, query.target].compactMap { $0 }
        return try call(keys: keys, program: .search(search), as: .array(.place(query.details)))
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePrimitives
import SynclineRedisCommands

/// Makes random commands from the syntax in their rows, so that a new row is sent without further work.
struct CommandDrawer {
    /// What the arguments of a call may name.
    struct Scope {
        let names: [String]
        let database: CacheDatabase
        let otherDatabase: CacheDatabase
        /// The wall time in milliseconds.
        let now: Int64
        /// A cluster whose clocks are all wrong reads a date otherwise than the model.
        var mayNameDates: Bool = true
    }

    /// No key expires by itself, and any two lifetimes differ by more than the clocks ever do.
    static let lifetimeStep: Int64 = 3_600_000

    private static let grammars = FixedContext.dataCommands.reduce(into: OrderedMap<String, [CommandGrammar]>()) {
        $0[$1.name] = CommandGrammar.phrase(of: $1.syntax)
    }
    /// The options that need a lock, or that allow a loss.
    private static let avoided = ["DURABILITY", "LOCK", "NAMESPACE"]
    private static let numbers = ["0", "1", "1", "2", "3", "-1"]
    /// Any other argument gets one of the `numbers`.
    private static let arguments: KeyValuePairs<String, [String]> = [
        "value": ["7", "-2", "text", ""], "x": ["1.5", "-1"], "timeout": ["1", "0.01", "0.01"], "cursor": ["0"],
        "pattern": ["*", "*1"], "type": ["u8", "i5", "hash", "string"], "mode": ["WRAP", "SAT", "FAIL"],
        "min": ["-inf", "(1", "-", "[m1"], "max": ["+inf", "2", "+", "(m3"], "start": ["0", "1", "-2", "-"],
        "end": ["-1", "2", "+"], "version": ["999999999"], "bit": ["0", "1"], "group": ["g"],
        "consumer": ["c1", "c2"], "min-idle": ["0", "0", "100"], "longitude": ["13.36", "15.08"],
        "latitude": ["38.11", "37.5"], "unit": ["km", "mi"], "radius": ["1", "200"], "width": ["400"],
        "height": ["1", "400"],
    ]

    var random: SeededRandom
    /// Whether some collections become too large for a cached copy.
    let makesLarge: Bool
    var serial: Int64 = 0

    mutating func pick<Element>(_ choices: [Element]) -> Element { choices[Int(random.below(UInt64(choices.count)))] }

    mutating func words(of row: Command, in scope: Scope, on model: KeyModel) -> [String] {
        let isLarge = makesLarge && row.type != nil && row.flags.contains(.needsRoom) && random.chance(1, in: 12)
        let forms = expand(Self.grammars[row.name] ?? [], isLarge: isLarge && !row.syntax.contains("key …"))
        var words = [row.name]
        for form in forms {
            serial += 1
            switch form {
            case _ where form.first?.isLowercase != true: words.append(form)
            case "key", "newkey", "source", "destination": words.append(key(for: row, in: scope, on: model))
            case "numkeys": words.append("\(forms.count { $0 == "key" })")
            case "field", "member", "element", "pivot": words.append("m\(isLarge ? serial : pick([0, 1, 2, 3, 4]))")
            case _ where form == "db" || words.last == "DB": words.append("\(scope.otherDatabase.number)")
            case "id" where row.name == "XREADGROUP": words.append(pick([">", ">", "0"]))
            case _ where words.last == "BLOCK": words.append("10")
            case "seconds", "ms", "unix-seconds", "unix-ms":
                let span =
                    random.chance(1, in: 8) ? -Self.lifetimeStep : (1 + serial * 7_919 % 100_003) * Self.lifetimeStep
                let time = span + (form.hasPrefix("unix") ? scope.now : 0)
                words.append("\(form.hasSuffix("ms") ? time : time / 1_000)")
            default: words.append(pick(Self.arguments.first { $0.key == form }?.value ?? Self.numbers))
            }
        }
        return words
    }

    private mutating func expand(_ phrase: [CommandGrammar], isLarge: Bool) -> [String] {
        phrase.flatMap { part -> [String] in
            switch part {
            case .word(let choices): return [pick(choices)]
            case .option(let choices, let repeats):
                let count = !repeats ? random.below(2) : isLarge ? 270 : random.below(3)
                let forms = (0..<count).flatMap { _ in expand(pick(choices), isLarge: isLarge) }
                return forms.first.map(Self.avoided.contains) == true ? [] : forms
            }
        }
    }

    /// Most commands get a key of their type, or else an absent one.
    private mutating func key(for row: Command, in scope: Scope, on model: KeyModel) -> String {
        for type in [KeyType(row.type), nil] where random.chance(row.type == nil ? 2 : 7, in: 8) {
            let names = scope.names.filter { model.type(of: CacheKey(Array($0.utf8), in: scope.database)) == type }
            if !names.isEmpty { return pick(names) }
        }
        return pick(scope.names)
    }
}

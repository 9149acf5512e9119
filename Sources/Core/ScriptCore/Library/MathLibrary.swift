// SPDX-License-Identifier: Apache-2.0
import Glibc

enum MathLibrary {
    static var functions: Library.Functions {
        [
            "abs": unary { abs($0) }, "ceil": unary { $0.rounded(.up) }, "floor": unary { $0.rounded(.down) },
            "sqrt": unary { sqrt($0) }, "exp": unary { exp($0) }, "log": unary { log($0) },
            "log10": unary { log10($0) },
            "sin": unary { sin($0) }, "cos": unary { cos($0) }, "tan": unary { tan($0) },
            "asin": unary { asin($0) }, "acos": unary { acos($0) }, "atan": unary { atan($0) },
            "sinh": unary { sinh($0) }, "cosh": unary { cosh($0) }, "tanh": unary { tanh($0) },
            "deg": unary { $0 / (Double.pi / 180) }, "rad": unary { $0 * (Double.pi / 180) },
            "atan2": binary { atan2($0, $1) }, "pow": binary { pow($0, $1) },
            "fmod": binary { fmod($0, $1) }, "mod": binary { fmod($0, $1) },
            "min": extreme { $0 < $1 }, "max": extreme { $0 > $1 },
            "modf": split, "frexp": decompose, "ldexp": compose, "random": random, "randomseed": seed,
        ]
    }

    private static func unary(_ function: @escaping (Double) -> Double) -> Native.Body {
        { try $0.push(.number(function($0.number(1)))) }
    }

    private static func binary(_ function: @escaping (Double, Double) -> Double) -> Native.Body {
        { lua in
            // Of two bad arguments, Redis names the second.
            let second = try lua.number(2)
            lua.fuel -= Cost.allocation
            try lua.push(.number(function(lua.number(1), second)))
        }
    }

    private static func extreme(_ beats: @escaping (Double, Double) -> Bool) -> Native.Body {
        { lua in
            var best = try lua.number(1)
            for position in 1...lua.argumentCount {
                let number = try lua.number(position)
                if beats(number, best) { best = number }
                try lua.requireProgress()
            }
            try lua.push(.number(best))
        }
    }

    private static func split(_ lua: ScriptMachine) throws {
        var whole = 0.0
        let fraction = modf(try lua.number(1), &whole)
        try lua.push(.number(whole))
        try lua.push(.number(fraction))
    }

    private static func decompose(_ lua: ScriptMachine) throws {
        var exponent: Int32 = 0
        try lua.push(.number(frexp(lua.number(1), &exponent)))
        try lua.push(Int(exponent))
    }

    private static func compose(_ lua: ScriptMachine) throws {
        let exponent = Int32(try lua.smallInteger(2))
        try lua.push(.number(ldexp(lua.number(1), exponent)))
    }

    /// The generator is `lrand48` of POSIX, as in Redis, so a script that sets a seed gets the same numbers.
    private static func random(_ lua: ScriptMachine) throws {
        lua.randomState = (lua.randomState &* 0x5_deec_e66d &+ 11) & (1 << 48 - 1)
        let fraction = Double((lua.randomState >> 17) % UInt64(Int32.max)) / Double(Int32.max)
        if lua.argumentCount == 0 { return try lua.push(.number(fraction)) }
        guard lua.argumentCount <= 2 else { throw lua.error("wrong number of arguments") }
        let low = lua.argumentCount == 2 ? try lua.smallInteger(1) : 1
        let high = try lua.smallInteger(lua.argumentCount)
        guard low <= high else { throw lua.argumentError(lua.argumentCount, "interval is empty") }
        try lua.push(.number((fraction * Double(high - low + 1)).rounded(.down) + Double(low)))
    }

    private static func seed(_ lua: ScriptMachine) throws {
        lua.randomState = UInt64(UInt32(truncatingIfNeeded: try lua.smallInteger(1))) << 16 | 0x330e
    }
}

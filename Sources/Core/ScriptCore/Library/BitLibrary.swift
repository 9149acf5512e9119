// SPDX-License-Identifier: Apache-2.0

/// Lua BitOp: operations on 32 bits, whose results are signed.
enum BitLibrary {
    static var functions: Library.Functions {
        [
            "tobit": unary { $0 }, "bnot": unary { ~$0 }, "bswap": unary { $0.byteSwapped },
            "band": folding { $0 & $1 }, "bor": folding { $0 | $1 }, "bxor": folding { $0 ^ $1 },
            "lshift": shifting { $0 << $1 }, "rshift": shifting { $0 >> $1 },
            "arshift": shifting { UInt32(bitPattern: Int32(bitPattern: $0) >> $1) },
            "rol": shifting { $0 << $1 | $0 >> (32 - $1) }, "ror": shifting { $0 >> $1 | $0 << (32 - $1) },
            "tohex": hexadecimal,
        ]
    }

    /// Adding this constant rounds the number and moves its whole part into the lowest bits.
    private static func bits(_ lua: ScriptMachine, _ position: Int) throws -> UInt32 {
        UInt32(truncatingIfNeeded: (try lua.number(position) + 0x1.8p52).bitPattern)
    }

    private static func push(_ bits: UInt32, _ lua: ScriptMachine) throws { try lua.push(Int(Int32(bitPattern: bits))) }

    private static func unary(_ function: @escaping (UInt32) -> UInt32) -> Native.Body {
        { try push(function(bits($0, 1)), $0) }
    }

    private static func shifting(_ function: @escaping (UInt32, UInt32) -> UInt32) -> Native.Body {
        { try push(function(bits($0, 1), bits($0, 2) & 31), $0) }
    }

    private static func folding(_ function: @escaping (UInt32, UInt32) -> UInt32) -> Native.Body {
        { lua in
            var result = try bits(lua, 1)
            for position in stride(from: lua.argumentCount, to: 1, by: -1) {
                result = function(result, try bits(lua, position))
                try lua.requireProgress()
            }
            try push(result, lua)
        }
    }

    private static func hexadecimal(_ lua: ScriptMachine) throws {
        let value = try bits(lua, 1)
        let width = lua.argumentCount < 2 ? 8 : Int32(bitPattern: try bits(lua, 2))
        let digits = "0000000" + String(value, radix: 16, uppercase: width < 0)
        try lua.push(String(digits.suffix(Int(min(width.magnitude, 8)))))
    }
}

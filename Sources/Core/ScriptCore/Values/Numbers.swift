// SPDX-License-Identifier: Apache-2.0
import Glibc

/// Numbers are read, written and cut to integers as C does it on x86-64, because scripts see every digit of that.
enum Numbers {
    /// `tostring`
    static func text(_ number: Double, precision: Int = 14) -> [UInt8] {
        // The ends of this range have too many digits for the lowest precision that takes this way.
        if precision >= 14, abs(number) < 1e14, let whole = Int(exactly: number), whole != 0 || number.sign == .plus {
            return Array(String(whole).utf8)
        }
        return format("%.\(precision)g", number)
    }

    /// What `redis.call` passes. A whole number has no exponent, so that commands take it as an integer.
    static func argument(_ number: Double) -> [UInt8] {
        if abs(number) <= 0x1p62, let whole = Int(exactly: number) { return Array(String(whole).utf8) }
        guard number.isFinite else { return text(number) }
        var (digits, exponent) = shortestDigits(of: abs(number))
        let (decimals, zero) = (digits.count - 1 - exponent, UInt8(ascii: "0"))
        // Redis chooses the form by these bounds, which are neither those of `%g` nor those of Swift.
        if (-7...0).contains(decimals) {
            digits += repeatElement(zero, count: -decimals)
        } else if (1...6).contains(decimals) || abs(exponent) <= 3 {
            digits.insert(contentsOf: repeatElement(zero, count: max(0, -exponent)), at: 0)
            digits.insert(UInt8(ascii: "."), at: digits.count - decimals)
        } else {
            if digits.count > 1 { digits.insert(UInt8(ascii: "."), at: 1) }
            digits.add(exponent < 0 ? "e\(exponent)" : "e+\(exponent)")
        }
        if number < 0 { digits.insert(UInt8(ascii: "-"), at: 0) }
        return digits
    }

    /// The fewest digits that are read as this positive number again, and the power of ten of the first.
    private static func shortestDigits(of number: Double) -> (digits: [UInt8], exponent: Int) {
        var digits = Array(number.description.utf8)
        var exponent = digits.prefix(while: \.isDigit).count - 1
        if let mark = digits.firstIndex(of: UInt8(ascii: "e")) {
            exponent += Int(digits[(mark + 1)...].text)!
            digits.removeSubrange(mark...)
        }
        digits.removeAll { !$0.isDigit }
        let zeros = digits.prefix { $0.digit == 0 }.count
        digits.removeFirst(zeros)
        return (digits, exponent - zeros)
    }

    /// The caller has checked that the format takes this one argument and has at most two digits in each number.
    static func format(_ format: String, _ argument: some CVarArg) -> [UInt8] {
        // The longest is 1e308 with 99 decimals.
        withUnsafeTemporaryAllocation(of: CChar.self, capacity: 512) { buffer in
            let count = withVaList([argument]) { vsnprintf(buffer.baseAddress!, buffer.count, format, $0) }
            return buffer.prefix(max(0, min(Int(count), buffer.count - 1))).map { UInt8(bitPattern: $0) }
        }
    }

    /// The number with which the bytes begin, and its length, which is 0 if there is none.
    static func prefix(of bytes: ArraySlice<UInt8>) -> (number: Double, length: Int) {
        if bytes.count <= 15, !bytes.isEmpty, bytes.allSatisfy(\.isDigit) {
            return (Double(bytes.reduce(0) { $0 * 10 + $1.digit }), bytes.count)
        }
        return terminated(bytes) { start in
            var end: UnsafeMutablePointer<CChar>?
            let number = strtod(start, &end)
            return (number, end.map { UnsafePointer($0) - start } ?? 0)
        }
    }

    /// `tonumber`
    static func parse(_ bytes: ArraySlice<UInt8>) -> Double? {
        let (number, length) = prefix(of: bytes)
        return length > 0 && isBlank(bytes.dropFirst(length)) ? number : nil
    }

    /// `tonumber` with a base from 2 to 36.
    static func parse(_ bytes: ArraySlice<UInt8>, base: Int) -> Double? {
        terminated(bytes) { start in
            var end: UnsafeMutablePointer<CChar>?
            let number = strtoul(start, &end, Int32(base))
            let length = end.map { UnsafePointer($0) - start } ?? 0
            return length > 0 && isBlank(bytes.dropFirst(length)) ? Double(number) : nil
        }
    }

    /// What does not fit becomes the lowest integer.
    static func signed(_ number: Double) -> Int { abs(number) < 0x1p63 ? Int(number) : .min }

    static func unsigned(_ number: Double) -> UInt {
        number >= 0x1p63 ? UInt(bitPattern: signed(number - 0x1p63)) ^ 1 << 63 : UInt(bitPattern: signed(number))
    }

    static func modulo(_ left: Double, _ right: Double) -> Double { left - (left / right).rounded(.down) * right }

    static func power(_ left: Double, _ right: Double) -> Double { pow(left, right) }

    private static func isBlank(_ bytes: ArraySlice<UInt8>) -> Bool { bytes.beforeZero.allSatisfy(\.isSpace) }

    private static func terminated<T>(_ bytes: ArraySlice<UInt8>, _ body: (UnsafePointer<CChar>) -> T) -> T {
        var copy: [UInt8] = []
        copy.reserveCapacity(bytes.count + 1)
        copy += bytes
        copy.append(0)
        return copy.withUnsafeBufferPointer { $0.withMemoryRebound(to: CChar.self) { body($0.baseAddress!) } }
    }
}

// SPDX-License-Identifier: Apache-2.0

extension Sequence<UInt8> {
    /// Each byte becomes two lower-case digits.
    package var hexadecimal: String { map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }
}

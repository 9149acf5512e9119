// SPDX-License-Identifier: Apache-2.0
package import NIOCore

extension SocketAddress {
    /// Limits count an IPv4 address or an IPv6 /64 as one client, because one machine often has a whole /64.
    package var network: UInt64 {
        // `sin_addr` is at offset 4 and `sin6_addr` at 8, but only a private module of NIO declares them here.
        switch self {
        case .v4(let address): return Self.number(at: 0, in: address.address) & 0xffff_ffff
        case .v6(let address):
            let (high, low) = (Self.number(at: 8, in: address.address), Self.number(at: 16, in: address.address))
            let isMappedV4 = high == 0 && low >> 32 == 0xffff
            return isMappedV4 ? low & 0xffff_ffff : high
        case .unixDomainSocket: return 0
        }
    }

    private static func number<Address>(at offset: Int, in address: Address) -> UInt64 {
        withUnsafeBytes(of: address) { $0.loadUnaligned(fromByteOffset: offset, as: UInt64.self).bigEndian }
    }
}

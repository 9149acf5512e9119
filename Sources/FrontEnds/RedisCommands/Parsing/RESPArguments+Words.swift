// SPDX-License-Identifier: Apache-2.0
package import SynclineRESP

extension RESPArguments {
    /// Lends words that did not come from a connection in the form of those that do.
    package static func lending<Value>(_ words: [[UInt8]], to body: (RESPArguments) throws(RedisError) -> Value)
        throws(RedisError) -> Value
    {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(words.reduce(0) { $0 + $1.count })
        let slots = words.map { word in
            defer { bytes += word }
            return RESPCommand.Slot(offset: bytes.count, count: word.count)
        }
        return try bytes.withUnsafeBytes { bytes in
            Result { () throws(RedisError) in try body(RESPArguments(bytes: bytes, slots: slots)) }
        }.get()
    }

    /// Returns as much of a word as an error repeats.
    func quoted(_ place: Int) -> String { String(decoding: self[place].prefix(128), as: UTF8.self) }
}

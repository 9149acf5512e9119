// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import Testing

@Suite("A scan of the backing store")
struct BackingStoreScanTests {
    @Test("it names a key that was released and written again, also after a snapshot")
    func rewritten() throws {
        var world = LoneHome(isWrittenBack: true)
        let key = CacheKey("k0")
        world.set(0, .never)
        let written = CacheKeyVersion(key, CacheVersion(index: world.index))
        world.apply(.flushed([written]))
        #expect(world.state.keysToName(among: [key]).isEmpty)
        world.apply(.released([written]))
        world.set(0, .never)
        #expect(world.state.holds(key) && world.state.keysToName(among: [key]) == [key])
        var writer = ByteWriter()
        world.state.encode(into: &writer)
        var reader = ByteReader(writer.bytes)
        #expect(try CacheState(decoding: &reader).keysToName(among: [key]) == [key])
    }
}

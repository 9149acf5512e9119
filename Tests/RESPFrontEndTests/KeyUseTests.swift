// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import Testing

@testable import SynclineFrontEndSupport

@Suite("What keeps a key from eviction")
struct KeyUseTests {
    @Test(
        "a read does, but a look does not",
        arguments: [
            ("GET k", true), ("MGET k j", true), ("STRLEN k", true), ("DEL k|GET k|MGET k j", false),
            ("MULTI|GET k|EXEC", true),
            ("EXISTS k|EXISTS k j|TTL k|TYPE k|MEMORY USAGE k", false),
            ("CLIENT NO-TOUCH ON|GET k|MGET k j|MULTI|GET k|EXEC", false), ("CLIENT NO-TOUCH ON|TOUCH k", true),
            ("CLIENT NO-TOUCH ON|CLIENT NO-TOUCH OFF|GET k", true), ("CLIENT NO-TOUCH ON|RESET|GET k", true),
        ]
    )
    func uses(commands: String, isUse: Bool) throws {
        let talk = try CacheTalk()
        talk.cache.store(CacheKey("k"), [1])
        try talk.say(commands)
        #expect(talk.cache.uses.contains(CacheKey("k")) == isUse)
    }
}

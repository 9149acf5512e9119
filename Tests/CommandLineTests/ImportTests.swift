// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import Testing

@testable import SynclineClientCommands

@Suite("The source of an import")
struct ImportTests {
    @Test(
        "a password arrives, escaped or not",
        arguments: [
            ("redis://:a%40b@host", "a@b"), ("redis://ada:a@b/c?d#e:f+=@host/1?timeout=5", "a@b/c?d#e:f+="),
            ("valkey://host/?password=a@b", "a@b"), ("redis://:100%@host", "100%"),
        ]
    )
    func password(text: String, password: String) throws {
        let url = try RedisURL(text)
        #expect(url.endpoint == Endpoint(host: "host", port: 6379))
        #expect(url.password == password)
        #expect(!url.usesTLS)
    }

    @Test(
        "TLS and the database have several forms",
        arguments: ["rediss://[::1]:7/2", "VALKEYS://[::1]:7/2/?ssl_cert_reqs=none", "redis://[::1]:7?ssl=True&db=2"]
    )
    func forms(text: String) throws {
        let url = try RedisURL(text)
        #expect(url.endpoint == Endpoint(host: "::1", port: 7))
        #expect(url.usesTLS)
        #expect(url.database == 2)
    }

    @Test(
        "the refusal of a URL does not show its password",
        arguments: ["http://:secret@host", "redis://ada:secret", "redis://:secret@host/-1", "redis://:secret@a:1,b:2"]
    )
    func refusal(text: String) throws {
        let error = try #require(throws: (any Error).self) { try RedisURL(text) }
        #expect(!"\(error)".contains("secret"))
    }

    @Test(
        "the words of both Redis 8 and Valkey 9 are understood",
        arguments: [("redis_mode", "subexpiry"), ("server_mode", "keys_with_volatile_items")]
    )
    func dialects(mode: String, fields: String) {
        #expect(RedisInfo("# Server\r\n\(mode):sentinel\r\n").isSentinel)
        let info = RedisInfo("db0:keys=1,expires=0,avg_ttl=0,\(fields)=1\r\ndb3:keys=1,expires=0,\(fields)=0\r\n")
        #expect(info.databases.mapValues(\.hasExpiringFields) == [0: true, 3: false])
    }
}

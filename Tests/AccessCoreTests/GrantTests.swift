// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import Testing

@Suite("Grants")
struct GrantTests {
    private func meets(_ grant: String, _ name: String, _ extent: Permission.Extent = .exact) throws -> Bool {
        try Grant(grant).meets(Permission(.read, .queue, Array(name.utf8), extent))
    }

    @Test(
        "a grant is printed as it is written",
        arguments: ["all", "read,write queue:orders.*", "admin lock:ns/a b", "read cache:ü:名*", "read node:*"]
    )
    func printed(text: String) throws { #expect(try Grant(text).description == text) }

    @Test("a grant is within others only if they allow all that it does")
    func within() throws {
        let others = try ["read cache:a*", "write cache:ab*", "read queue:q"].map { try Grant($0) }
        for text in ["read cache:a", "read cache:a*", "read,write cache:abc*", "read queue:q"] {
            #expect(try Grant(text).isWithin(others) && Grant(text).isWithin([.all]), "\(text)")
        }
        for text in ["all", "read cache:*", "read,write cache:a*", "admin cache:ab", "read queue:q*", "read queue:a"] {
            #expect(try !Grant(text).isWithin(others), "\(text)")
        }
    }

    @Test("the order and the spacing of verbs do not matter")
    func verbs() throws { #expect(try Grant("write, read,write  cache:k") == Grant("read,write cache:k")) }

    @Test(
        "a mistake is refused with its reason",
        arguments: [
            ("", "neither"), ("read cache", "neither"), (":", "service"), ("read disk:x", "service"),
            ("read cache/16:x", "database"), ("read cache/:x", "database"), ("read queue/1:x", "database"),
            ("cache:x", "verbs"), ("all cache:x", "verbs"), ("read cache:", "no name"), ("read cache:a*b", "star"),
            ("read cache:**", "star"), ("read node:node-0", "node:*"), ("write lock:invoices", "namespace"),
            ("read cache:" + String(repeating: "x", count: 502), "512"),
        ]
    )
    func mistakes(text: String, reason: String) {
        let mistake = #expect(throws: Grant.Mistake.self) { try Grant(text) }
        #expect(mistake?.reason.contains(reason) == true)
    }

    @Test("a name is exact unless it ends with a star")
    func names() throws {
        let names = ["order", "orders", "orders-secret", "Orders"]
        #expect(try names.filter { try meets("read queue:orders", $0) } == ["orders"])
        #expect(try names.filter { try meets("read queue:orders*", $0) } == ["orders", "orders-secret"])
        #expect(try !meets("read queue:\u{e9}", "e\u{301}"), "names are compared by their bytes")
    }

    @Test("a demand may be for every name with a prefix, or for some name with it")
    func extents() throws {
        let names = ["a*", "ab*", "ab", "abc*", "abc", "a", "b*"]
        #expect(try names.filter { try meets("read queue:" + $0, "ab", .every) } == ["a*", "ab*"])
        #expect(try names.filter { try !meets("read queue:" + $0, "ab", .some) } == ["a", "b*"])
    }

    @Test("no verb or service implies another, and only 'all' is everything")
    func separate() throws {
        let permissions = Verb.allCases.flatMap { verb in Service.allCases.map { Permission(verb, $0, [], .every) } }
        for permission in permissions {
            let grant = try Grant(permission.description)
            #expect((permissions + [.all]).filter(grant.meets) == [permission])
        }
        #expect((permissions + [.all]).allSatisfy { Grant.all.meets($0) })
    }

    @Test("a grant opens only the database that it names, which is 0 if it names none")
    func databases() throws {
        let texts = ["read cache:*", "read cache/15:*", "read cache/*:*", "all"]
        let grants = try texts.map { try Grant($0) }
        let opened = grants.map { grant in (0..<16).filter { grant.meets(Permission(.read, .cache, [1], database: $0)) }
        }
        #expect(opened == [[0], [15], Array(0..<16), Array(0..<16)])
        #expect(grants.map(\.description) == texts)
        let wider = grants.map { grant in grants.indices.filter { grant.isWithin([grants[$0]]) } }
        #expect(wider == [[0, 2, 3], [1, 2, 3], [2, 3], [3]])
    }
}

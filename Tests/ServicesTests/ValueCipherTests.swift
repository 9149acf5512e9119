// SPDX-License-Identifier: Apache-2.0
import SynclineSecrets
import Testing

@testable import SynclineFrontEndSupport

@Suite("The stored form of sealed values, and their keys")
struct ValueSealerTests {
    private typealias Failure = ValueCipher.Failure

    private let old = ValueCipher.oldKey
    private let new = ValueCipher.newKey
    private let name = Array("s:card".utf8)
    private let value = Array("4111 1111".utf8)

    /// Python's `cryptography`, on OpenSSL, made these bytes by the rules in docs/SECURITY.md.
    @Test("a value that another implementation sealed opens")
    func vector() throws {
        let header = "f5534c0192ffa515404142434445464748494a4b4c4d4e4f606162636465666768696a6b"
        let text = header + "c7a787da7ae4984220f982942ccd1132490535c005181d0704"
        let digits = text.compactMap(\.hexDigitValue).map { UInt8($0) }
        let stored = stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] }
        #expect(try ValueCipher.make(new, old.uppercased()).open(stored, name: name) == value)
    }

    @Test("every seal has a nonce of its own, and every node a salt", arguments: [0, 1, 16, 1_000])
    func fresh(length: Int) throws {
        let (cipher, value) = (try ValueCipher.make(old), [UInt8](repeating: 9, count: length))
        let (first, second) = (try cipher.seal(value, name: name), try cipher.seal(value, name: name))
        #expect(first.count == length + 52)
        #expect(first[24..<36] != second[24..<36])
        let foreign = try ValueCipher.make(old).seal(value, name: name)
        #expect(first[8..<24] != foreign[8..<24])
        for stored in [first, foreign, second] { #expect(try cipher.open(stored, name: name) == value) }
    }

    @Test("a changed, shortened or moved value does not open")
    func damage() throws {
        let cipher = try ValueCipher.make(old)
        let stored = try cipher.seal(value, name: name)
        for place in stored.indices {
            var changed = stored
            changed[place] ^= 1
            #expect(throws: Failure.self) { try cipher.open(changed, name: name) }
            #expect(throws: Failure.self) { try cipher.open(Array(stored[..<place]), name: name) }
        }
        #expect(throws: Failure.damaged) { try ValueCipher.make(old, "plain").open(stored, name: name + [0]) }
        #expect(throws: Failure.damaged) { try ValueCipher.make(old, cluster: 8).open(stored, name: name) }
        #expect(throws: Failure.keyMissing(id: ValueCipher.oldID)) {
            try ValueCipher.make(new, "plain").open(stored, name: name)
        }
    }

    @Test("a plain line applies to its prefixes, and to writes only if it stands before the keys")
    func plain() throws {
        #expect(try ValueCipher.make(old, "plain").open(value, name: name) == value)
        #expect(try ValueCipher.make("plain s:x, s:c", old).seal(value, name: name) == value)
        #expect(throws: Failure.notSealed) { try ValueCipher.make(old, "plain s:x").open(value, name: name) }
        let cipher = try ValueCipher.make("plain s:x", old, "plain")
        #expect(cipher.ring.ids == ["plain s:x", ValueCipher.oldID, "plain"])
        let stored = try cipher.seal(value, name: name)
        #expect(try ValueCipher.make(old).open(stored, name: name) == value)
        #expect(throws: Failure.ambiguous) { try ValueCipher.make("plain", old).seal(stored, name: name) }
    }

    @Test("a longer sealed prefix stays sealed while a wider one is started or stopped")
    func overlap() throws {
        let cipher = try ValueCipher(
            #require(EncryptedPrefixes("*,s:")),
            KeyRing(Secret("plain *\n" + old)),
            cluster: []
        )
        #expect(try cipher.seal(value, name: name) != value && cipher.seal(value, name: [1]) == value)
        #expect(throws: Failure.notSealed) { try cipher.open(value, name: name) }
    }

    @Test("bad lines are refused, and neither the refusal nor a dump shows a key")
    func badLines() throws {
        let short = String(new.dropLast())
        let many = new + String(repeating: "\nplain", count: KeyRing.maxLines)
        for text in ["", "plain", short, short + "g", new + "0", "\(new)\n\(new)", "plain s:\(new)\n\(old)", many] {
            let mistake = #expect(throws: KeyRing.Mistake.self) { try KeyRing(Secret(text)) }
            #expect(mistake?.reason.contains("5e5e") == false)
        }
        var shown = ""
        dump(try KeyRing(Secret(new)), to: &shown)
        #expect(!shown.contains("- 94\n"))
    }

    @Test("prefixes are read as people write them, and those that would match nothing by mistake are refused")
    func prefixes() {
        #expect(EncryptedPrefixes("user:*, card:,user:\n")?.names == ["card:", "user:"])
        #expect(EncryptedPrefixes("*")?.covers([]) == true)
        for text in ["", "a,", "a b", "*:card", "\"a\""] { #expect(EncryptedPrefixes(text) == nil) }
    }
}

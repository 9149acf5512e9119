// SPDX-License-Identifier: Apache-2.0
import Foundation
import SynclinePorts
import SynclineSecrets
import SynclineTestSupport
import Testing

@testable import SynclineSettings

@Suite("Lists, paths and secrets as people type them")
struct TypedSettingsTests {
    private static let lists: [(key: String, first: String, second: String)] = [
        ("cache-sealed", "card:", "user:"), ("cache-store-policy", "page:=allkeys-lru", "lock:=noeviction"),
        ("cache-namespaces", "a:=volatile", "b:=local"), ("serve", "locks", "cache"),
        ("trusted-proxies", "10.0.0.1", "10.1.0.0/16"), ("peers", "node-0=a:1", "node-1=b:2"),
        ("seeds", "a:1", "b:2"), ("http-names", "a.example", "b.example"),
    ]

    /// Returns what a flag, a variable and a file make of the text, with nil for a refusal.
    private func readings(_ key: String, _ text: String) throws -> [SettingValue?] {
        let row = try #require(SettingDefinition.all.first { $0.key == key })
        let sources: [([String], [String: String], String)] = [
            ([row.flag, text], [:], ""), ([], [row.environmentName: text], ""), ([], [:], "\(key) = \(text)"),
        ]
        let folder = try TemporaryDirectory()
        try write(String(repeating: "5a", count: 32), folder.path + "/keys")
        return sources.map { flags, variables, file in
            let settings = try? Settings.resolve(
                flags: flags,
                environment: variables.merging(["SYNCLINE_CACHE_KEYS_FILE": folder.path + "/keys"]) { $1 },
                file: SettingsFile(path: "s.conf", text: file)
            )
            guard let values = settings?.values else { return nil }
            if let text = values.text(key) {
                return .text(text.replacing(" ", with: key == "trusted-proxies" ? "," : " "))
            }
            return key == "peers" ? .peers(values.peers(key)) : .addresses(values.addresses(key))
        }
    }

    private func write(_ text: String, _ path: String) throws { try Data(text.utf8).write(to: URL(filePath: path)) }

    @Test("every list is read as meant or refused, in any notation")
    func notations() throws {
        #expect(Set(Self.lists.map(\.key)) == Set(SettingDefinition.all.filter(\.kind.isList).map(\.key)))
        for (key, a, b) in Self.lists {
            let meant = try #require(try readings(key, "\(a),\(b)")[0])
            for text in [" \(a),\(b)\n", "[\"\(a)\", \"\(b)\"]"] + (key == "trusted-proxies" ? [] : ["\(a) , \(b)"]) {
                #expect(try readings(key, text) == [meant, meant, meant], "\(key) \(text)")
            }
            let others = [
                "[\(a),\(b)]", "[\(a) \(b)]", "['\(a)', '\(b)']", "{\(a),\(b)}", "(\(a),\(b))", "<\(a),\(b)>",
                "\(a);\(b)", "\(a),\(b);", "\(a) \(b)", "\(a)|\(b)", "\(a)，\(b)", "\"\(a),\(b)\"", "'\(a),\(b)'",
                "\"\(a)\",\"\(b)\"", "“\(a),\(b)”", "`\(a),\(b)`", "\(a),\(b) # why", "\(a),\u{200b}\(b)", "\(a),${B}",
                "[\"\(a);\(b)\"]", "[[\"\(a)\"], \"\(b)\"]",
            ]
            for text in others {
                #expect(try readings(key, text).allSatisfy { $0 == nil || $0 == meant }, "\(key) \(text)")
            }
            #expect(throws: SettingsError.self) { try SettingsFlags(["--\(key)", a, "--\(key)", b]) }
            let repeated = SettingsFile(path: "s.json", text: "{\"\(key)\": \"\(a)\", \"\(key)\": \"\(b)\"}")
            #expect(throws: SettingsError.self) { try repeated.entries() }
        }
    }

    @Test(
        "a prefix that would match other keys than it seems to is refused",
        arguments: [
            ("cache-sealed", "[card:]"), ("cache-sealed", "{card:}"), ("cache-sealed", "^card:"),
            ("cache-sealed", "card:?"), ("cache-sealed", "true"), ("cache-sealed", "[]"),
            ("cache-namespaces", "a:*=local"), ("cache-namespaces", "a:=local,a:=volatile"),
            ("cache-store-policy", "allkeys-lru;lock:=noeviction"),
            ("cache-store-policy", "allkeys-lru,'lock:'=noeviction"), ("key-shards", "0"),
        ]
    )
    func refused(key: String, text: String) throws { #expect(try readings(key, text) == [nil, nil, nil]) }

    @Test("keys may have any prefix, with a backslash before an unusual character")
    func unusualPrefixes() throws {
        let written = #"{shop}:,App\User:,USER#,größe:*,a\;b\[1\]"#
        #expect(try readings("cache-sealed", written)[0] == .text(#"{shop}:,App\User:,USER#,größe:*,a;b[1]"#))
        #expect(try readings("cache-namespaces", #"my\ key = local"#)[0] == .text("my key=local"))
        let key = String(repeating: "5a", count: 32)
        #expect(try KeyRing(Secret("plain a:, b\\;\n" + key)).ids.first == "plain a:,b;")
        #expect(throws: KeyRing.Mistake.self) { try KeyRing(Secret("plain [a:,b:]\n" + key)) }
    }

    @Test("a JSON object that is repeated may not hide a protection")
    func repeatedObject() {
        let file = SettingsFile(path: "s.json", text: #"{"tls": {"ca": "a"}, "tls": {"cert": "b"}}"#)
        #expect(throws: SettingsError.self) { try file.entries() }
    }

    @Test("a data directory with a misread name is not made, but one that exists stays in use")
    func folders() throws {
        for path in ["'/data'", "“/data”", "[/data]", "~/data", "$HOME/data", "/var/${NAME}", "/a;/b", "/a,/b"] {
            #expect(try readings("data-dir", path) == [nil, nil, nil], "\(path)")
        }
        #expect(try readings("data-dir", "\"/data\"") == [nil, nil, .text("/data")])
        #expect(try readings("data-dir", "/data\r") == [nil, nil, .text("/data")])
        let folder = try TemporaryDirectory()
        let path = folder.path + "/data # why"
        #expect(try readings("data-dir", path)[2] == nil)
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
        #expect(try readings("data-dir", path)[2] == .text(path))
    }

    @Test("a line that begins with # is no token, key or password, unless Redis has no other")
    func comments() throws {
        let folder = try TemporaryDirectory()
        let (old, new) = (String(repeating: "01", count: 32), String(repeating: "5a", count: 32))
        func settings(_ name: String, _ text: String) throws -> Settings {
            try write(text, folder.path + "/secret")
            let flags = name == "REDIS_PASSWORD" ? ["--memory", "redis", "--redis-url", "redis://h"] : []
            return try Settings.resolve(flags: flags, environment: ["SYNCLINE_\(name)_FILE": folder.path + "/secret"])
        }
        let comments = "\u{feff}#\(old)\r\n \t# for März\r\n\(String(repeating: "#", count: 40))\r\n"
        #expect(try settings("ADMIN_TOKEN", comments + new).adminToken?.value.lines == [Secret(new)])
        #expect(try settings("SQS_KEY", comments + new).sqsKey?.value.lines == [Secret(new)])
        #expect(try settings("CACHE_KEYS", comments + new + "\n# plain").cacheKeys?.value.lines == [Secret(new)])
        #expect(try settings("REDIS_PASSWORD", comments + "word").redis.password == Secret("word"))
        #expect(try settings("REDIS_PASSWORD", "#word\n").redis.password == Secret("#word"))
        for name in ["ADMIN_TOKEN", "SQS_KEY", "CACHE_KEYS"] {
            #expect(throws: SettingsError.self) { try settings(name, "#" + old) }
        }
        #expect(TokenRules.flaw(ofToken: Secret("#" + old)) != nil)
    }
}

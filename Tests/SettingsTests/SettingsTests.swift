// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import SynclineBackingStore
import SynclinePrimitives
import SynclineSecrets
import SynclineTestSupport
import SynclineTransport
import SynclineWire
import Testing

@testable import SynclineFormats
@testable import SynclineSettings

@Suite("Settings")
struct SettingsTests {
    private func resolve(
        _ flags: [String] = [],
        _ environment: [String: String] = [:],
        file: String? = nil
    ) throws(SettingsError) -> Settings {
        try Settings.resolve(
            flags: flags,
            environment: environment,
            file: file.map { SettingsFile(path: "/etc/s.conf", text: $0) }
        )
    }

    private func problems(
        _ flags: [String] = [],
        _ environment: [String: String] = [:],
        file: String? = nil
    ) -> [SettingProblem] {
        do throws(SettingsError) {
            _ = try resolve(flags, environment, file: file)
            return []
        } catch {
            return error.problems
        }
    }

    private func origin(_ settings: Settings, _ key: String) -> SettingOrigin? {
        settings.resolved.first { $0.definition.key == key }?.origin
    }

    @Test(
        "a flag wins over the environment, the environment over the file, the file over the default; each is remembered"
    )
    func precedence() throws {
        let file = "client.port = 1\nhttp.port = 2\npeer-port = 3\n"
        let settings = try resolve(
            ["--client-port", "100"],
            ["SYNCLINE_CLIENT_PORT": "10", "SYNCLINE_HTTP_PORT": "20"],
            file: file
        )
        #expect((settings.clientPort, settings.httpPort, settings.peerPort) == (100, 20, 3))
        #expect(settings.shards == 16)
        #expect(origin(settings, "client-port") == .flag("--client-port"))
        #expect(origin(settings, "http-port") == .environment("SYNCLINE_HTTP_PORT"))
        #expect(origin(settings, "peer-port") == .file(path: "/etc/s.conf"))
        #expect(origin(settings, "shards") == .default)
    }

    @Test("the defaults in the table are the defaults of Settings()")
    func defaults() throws {
        let plain = Settings()
        #expect(try resolve().resolved == plain.resolved)
        #expect([plain.nodeID, plain.dataDirectory, plain.host] == ["node-0", "syncline-data", "127.0.0.1"])
        #expect([plain.peerPort, plain.replicas, plain.loops, plain.pipelineDepth] == [7702, 1, 1, 1024])
        let times = [plain.heartbeat, plain.electionMax, plain.requestTimeout, plain.sessionTTL, plain.cacheFlush]
        #expect(times.map(\.milliseconds) == [50, 300, 5_000, 10_000, 1_000])
        #expect(plain.walSegmentBytes == 64 << 20 && plain.snapshotLogBytes == 16 << 20)
        #expect(plain.maxLocks == 1_000_000 && plain.redis.configuration.tls.verifiesServer)
        #expect(plain.idleTimeout == nil && plain.clusterID == nil && !plain.leaseReads)
    }

    @Test("flags are written --key value, --key=value, --switch, --no-switch")
    func flagForms() throws {
        #expect(try resolve(["--shards=4", "--lease-reads", "--data-dir", "/d"]).leaseReads)
        #expect(try resolve(["--lease-reads", "--no-lease-reads"]).leaseReads == false)
        #expect(try resolve(["--lease-reads", "false"]).leaseReads == false)
        #expect(try resolve(["--wal-segment-bytes", "16MiB"]).walSegmentBytes == 16 << 20)
        #expect(problems(["--shards"]).first?.cause == "its value is missing")
        #expect(problems(["stray"]).first?.cause == "it is not a flag")
    }

    @Test(
        "an unknown flag, variable or file key fails with the nearest known one",
        arguments: [
            (["--clint-port", "1"], [:], nil, "did you mean --client-port?"),
            ([], ["SYNCLINE_HEARTBEATMS": "1"], nil, "did you mean SYNCLINE_HEARTBEAT_MS?"),
            ([], [:], "data.dri = x", "did you mean data.dir?"),
            ([], [:], #"{"lease": {"read": true}}"#, "did you mean lease.reads?"),
        ] as [([String], [String: String], String?, String)]
    )
    func typos(flags: [String], environment: [String: String], file: String?, suggestion: String) throws {
        let problem = try #require(problems(flags, environment, file: file).first)
        #expect(problem.remedy.hasPrefix(suggestion))
    }

    @Test("variables of the command line and of Kubernetes service links are not taken for slips")
    func foreignVariables() throws {
        _ = try resolve(
            [],
            [
                "SYNCLINE_ENDPOINTS": "a:1", "SYNCLINE_LOCK": "x", "SYNCLINE_SERVICE_HOST": "10.0.0.1",
                "SYNCLINE_PORT": "tcp://10.0.0.1:7700", "SYNCLINE_PORT_7700_TCP_ADDR": "10.0.0.1",
                "SYNCLINE_LB_SERVICE_PORT_HTTP": "1", "PATH": "/bin",
            ]
        )
        let link = problems([], ["SYNCLINE_CLIENT_PORT": "tcp://10.0.0.1:7700"]).first
        #expect(link?.remedy.contains("enableServiceLinks") == true)
    }

    @Test(
        "values outside their range or form are refused, all of them in one run",
        arguments: [
            ["--client-port", "70000"], ["--client-port", "-1"], ["--shards", "0"], ["--shards", "many"],
            ["--wal-segment-bytes", "1KiB"], ["--wal-segment-bytes", "9999999999999999999GiB"], ["--loops", "-1"],
            ["--node-id", "a b"], ["--cluster-id", "xyz"], ["--cluster-id", "00000000000000000000000000000000"],
            ["--insecure=perhaps"], ["--host", ""],
            ["--session-ttl-ms", "999"], ["--heartbeat-ms", "99999999999999999999"], ["--election-min-ms", "60"],
            ["--election-max-ms", "150"], ["--http-port", "7700"], ["--replicas", "3"],
        ]
    )
    func refused(flags: [String]) {
        #expect(problems(flags).count == 1)
        #expect(problems(flags + ["--max-clients", "0"]).isEmpty == false)
    }

    @Test("blanks around a value do not count")
    func blanks() throws {
        #expect(try resolve(["--shards", " 4"], ["SYNCLINE_CLIENT_PORT": "9000\r\n"]).clientPort == 9000)
        #expect(try resolve(file: #"{"log.level": " debug "}"#).logLevel == "debug")
    }

    @Test("an empty list of peers means none")
    func noPeers() throws {
        #expect(try resolve(["--peers", ""]).peers.isEmpty)
        #expect(try resolve([], ["SYNCLINE_PEERS": " "]).peers.isEmpty)
        #expect(problems(["--peers", "a=b:1,"]).count == 1)
    }

    @Test("several mistakes are reported together")
    func together() {
        #expect(problems(["--client-port", "x", "--shards", "0"], ["SYNCLINE_REPLICAS": "x"]).count == 3)
        #expect(problems(["--nope", "1"], ["SYNCLINE_NOPE": "x"], file: "nope = 1").count == 3)
    }

    @Test("peers: names, addresses, IPv6, this node among them; the peer port follows its entry")
    func peers() throws {
        let list = "node-0=127.0.0.1:8001, node-1=[::1]:8002,node-2=host.example:8003"
        let settings = try resolve(["--peers", list, "--node-id", "node-1"])
        #expect(settings.peers.map(\.host) == ["127.0.0.1", "::1", "host.example"])
        #expect(settings.peers[1].text == "node-1=[::1]:8002")
        #expect(settings.peerPort == 8002 && origin(settings, "peer-port") == .derived(from: "peers"))
        #expect(settings.replicas == 3)
        #expect(try resolve(["--peers", list, "--peer-port", "9"]).peerPort == 9)
        #expect(try resolve(["--peers", "node-0=127.0.0.1:1,b=127.0.0.1:2"]).replicas == 2)

        let absent = try #require(problems(["--peers", list, "--node-id", "node-7"]).first)
        #expect(absent.cause == "it does not name this node, node-7" && absent.remedy.contains("--node-id node-0"))
    }

    @Test(
        "malformed peers are refused",
        arguments: [
            "node-0", "node-0=h", "node-0=h:0", "node-0=h:x", "=h:1", "node-0=:1", "node-0=::1:7", "node-0=[::1]",
            "node-0=h:1,node-0=g:1", "node-0=h:1,node-1=h:1", "node-0=h:1,", "no de=h:1",
        ]
    )
    func malformedPeers(text: String) {
        #expect(problems(["--peers", text]).map(\.subject) == ["--peers"])
    }

    @Test("listening beyond loopback is refused with the command that mends it")
    func exposure() throws {
        let flags = ["--host", "0.0.0.0", "--shards", "4"]
        let problem = try #require(problems(flags).first)
        #expect(problem.remedy.contains("syncline node --host 0.0.0.0 --shards 4 --insecure"))
        #expect(try resolve(flags + ["--insecure"]).insecure)
        for host in ["localhost", "127.0.0.53", "::1"] { #expect(problems(["--host", host]).isEmpty) }
        #expect(problems(["--host", "127.example.org"]).count == 1)
        #expect(
            problems(["--peers", "node-0=10.0.0.1:7702"]).first?.remedy.contains("--host 10.0.0.1") == true
        )
    }

    @Test("files: comments, quotes, JSON with nesting and lists; duplicates and broken text are refused")
    func files() throws {
        let flat = "# c\n\nlog.level = debug\nnode-id = \"n1\"\n"
        #expect(try resolve(file: flat).logLevel == "debug")
        #expect(try resolve(file: flat).nodeID == "n1")
        let json =
            #"{"client": {"port": 9}, "insecure": true, "peers": ["node-0=a:1", "b=c:2"], "#
            + #""cluster-id": "00000000000000000000000000000fF0"}"#
        let settings = try resolve(file: json)
        #expect(
            settings.clientPort == 9 && settings.insecure && settings.peers.count == 2
                && settings.clusterID == [UInt8](repeating: 0, count: 14) + [0x0f, 0xf0]
        )
        for bad in [
            "shards 4", "shards = 1\nshards = 2", "{\"shards\": ", "{\"shards\": null}", "{\"peers\": [{}]}",
            "shards = x",
        ] {
            #expect(problems(file: bad).count == 1)
        }
    }

    @Test("files as people save them: UTF-8, UTF-16, any line ends; another encoding is refused where it matters")
    func encodings() throws {
        func load(_ bytes: [UInt8]) throws -> Settings {
            try Settings.resolve(flags: [], environment: [:], file: SettingsFile(path: "/etc/s.conf", bytes: bytes))
        }
        let text = "# für n1\r\nlog.level = debug\r\ndata.dir = /größe\r\n"
        let utf16 = ("\u{feff}" + text).utf16.flatMap { [UInt8(truncatingIfNeeded: $0), UInt8($0 >> 8)] }
        for bytes in [Array(text.utf8), Array("\u{feff}\(text)".utf8), utf16, Array(utf16.dropFirst(2))] {
            let settings = try load(bytes)
            #expect(settings.logLevel == "debug" && settings.dataDirectory == "/größe")
        }
        #expect(throws: BrokenText.self) { try load(utf16.dropLast()) }

        // Windows-1252.
        #expect(try load(Array("# f".utf8) + [0xfc] + Array("r n1\nshards = 4".utf8)).shards == 4)
        let error = #expect(throws: SettingsError.self) {
            try load(Array("shards = 4\ndata.dir = /gr".utf8) + [0xf6, 0xdf] + Array("e\n".utf8))
        }
        #expect(error?.problems.map(\.subject) == ["line 2 in /etc/s.conf"])
        #expect(error?.problems.first?.cause.contains("UTF-8") == true)
    }

    @Test(
        "a comment or quotes around a value, and words in any letter case",
        arguments: [
            "log.level = WARNING", "log.level = warning # not so much", "log.level = \"warning\" # c",
            "log.level = 'warning'", "log.level\u{a0}= warning\t#c", "log_level=warning",
            "{\"log.level\": \"Warning\"}", "// c\n{\"log\": {\"level\": \"warning\", /* c */}, # c\n}\n// c",
        ]
    )
    func levels(text: String) throws {
        let settings = try resolve(file: text)
        #expect(settings.logLevel == "warning" && settings.warnings.isEmpty)
        #expect(settings.resolved.first { $0.definition.key == "log-level" }?.text == "warning")
    }

    @Test("other values with a comment behind them; a text keeps it, since it may be meant so, and that is told")
    func trailingComments() throws {
        let settings = try resolve(
            file: """
                client.port = 9000 # c
                wal.segment.bytes = 16 mib # c
                lease.reads = yes # c
                peers = # none yet
                redis.tls.ca = /ca #1
                memory = redis
                redis.url = rediss://h
                """
        )
        #expect(settings.clientPort == 9000 && settings.walSegmentBytes == 16 << 20 && settings.leaseReads)
        #expect(settings.peers.isEmpty && settings.redis.configuration.tls.authorityFile == "/ca #1")
        #expect(settings.warnings.map(\.subject) == ["redis.tls.ca in /etc/s.conf, line 5"])
        #expect(try resolve(file: "data.dir = \"/data #1\"").warnings.isEmpty)
        // Where it is what is wrong, it is told with the problem.
        #expect(problems(file: "host = 0.0.0.0 # all").map(\.subject) == ["host", "host in /etc/s.conf, line 1"])
    }

    @Test(
        "what is wrong in a file is named with its line",
        arguments: [
            ("shards = 4\n\nshards = 5", "line 3 in /etc/s.conf"), ("\nshards 4", "line 2 in /etc/s.conf"),
            ("# c\nshards = many", "shards in /etc/s.conf, line 2"),
            ("\r\nshrads = 4", "shrads in /etc/s.conf, line 2"),
            ("{\n\"client\": {\n\"port\": 4},\n\"client.port\": 5}", "line 4 in /etc/s.conf"),
            ("{\n\"shards\": null}", "line 2 in /etc/s.conf"), ("{\n\"shards\": 1.5}", "shards in /etc/s.conf, line 2"),
            ("{\n\"log.level\": debug}", "line 2 in /etc/s.conf"), ("{\n\"shards\" 4}", "line 2 in /etc/s.conf"),
            ("{\"shards\": 4\n\"host\": \"h\"}", "line 2 in /etc/s.conf"), ("{/*\n\n{", "line 1 in /etc/s.conf"),
            ("{\"shards\": 4}\nx", "line 2 in /etc/s.conf"), ("{\"host\": \"h", "line 1 in /etc/s.conf"),
            (String(repeating: "{\"a\":", count: 100_000), "line 1 in /etc/s.conf"),
        ]
    )
    func lines(text: String, subject: String) { #expect(problems(file: text).map(\.subject) == [subject]) }

    @Test("the values of JSON are those that its numbers, lists and escapes mean")
    func json() throws {
        let settings = try resolve(
            file: ##"{"client": {"port": 9000.0}, "shards": 1e1, "peers": [], "data.dir": "/\u00e9 // \"#\"x", "##
                + ##""cluster.id": 12345678901234567890123456789012}"##
        )
        #expect(settings.clientPort == 9000 && settings.shards == 10 && settings.peers.isEmpty)
        #expect(settings.dataDirectory == "/é // \"#\"x" && settings.clusterID?.first == 0x12)
    }

    @Test(
        "a key counts in any letter case, and its value keeps its own",
        arguments: [
            "CLIENT_PORT = 9001 # why\nData.Dir = /Data", #"{"Client": {"PORT": 9001}, "DATA-DIR": "/Data"}"#,
        ]
    )
    func letterCase(text: String) throws {
        let settings = try resolve(file: text)
        #expect(settings.clientPort == 9001 && settings.dataDirectory == "/Data")
    }

    @Test("a key that comes again in another letter case is a repeated key")
    func repeatedInAnotherCase() throws {
        #expect(problems(file: "shards = 4\nSHARDS = 5").map(\.cause) == ["SHARDS is set on line 1 as well"])
        let entries = try SettingsFile(path: "s.json", text: #"{"Shards": 4, "SHARDS": 5}"#).entries()
        #expect(entries.map(\.value) == ["4"] && entries[0].doubt != nil)
    }

    @Test("of a name that one JSON object has twice the first counts, and that is told")
    func repeatedNames() throws {
        let text =
            #"{"shards": 4, "client": {"port": 9001}, "shards": [null, [{}]], "client": {"port": 9002, "x": null}}"#
        let settings = try resolve(file: text)
        #expect(settings.shards == 4 && settings.clientPort == 9001)
        #expect(
            settings.warnings.map(\.subject) == ["shards in /etc/s.conf, line 1", "client.port in /etc/s.conf, line 1"]
        )
    }

    @Test("the settings file is named by --config or SYNCLINE_CONFIG, and a missing one is an error")
    func fileNames() throws {
        let path = FileManager.default.temporaryDirectory.appending(path: "syncline-settings-\(UUID().uuidString)").path
        try Data("shards = 7".utf8).write(to: URL(filePath: path))
        defer { try? FileManager.default.removeItem(atPath: path) }
        #expect(try SettingsFile.load(flags: ["--config", path], environment: [:])?.text == "shards = 7")
        #expect(try SettingsFile.load(flags: [], environment: ["SYNCLINE_CONFIG": path])?.path == path)
        #expect(try SettingsFile.load(flags: [], environment: [:]) == nil)
        #expect(throws: SettingsError.self) {
            try SettingsFile.load(flags: ["--config", path + "x"], environment: [:])
        }
    }

    @Test("secrets are hidden, are read from the file of their _FILE variable, and never stand in a message")
    func secrets() throws {
        let table = [
            SettingDefinition("redis-password", .hexadecimal(bytes: 2), secret: true)
        ]
        func resolution(_ flags: [String], _ environment: [String: String]) throws(SettingsError) -> SettingsResolution
        {
            let sources = try SettingsSources(flags: flags, environment: environment, file: nil, table: table)
            return try SettingsResolution(sources, table: table)
        }
        let path = FileManager.default.temporaryDirectory.appending(path: "syncline-secret-\(UUID().uuidString)").path
        try Data("beef\n".utf8).write(to: URL(filePath: path))
        defer { try? FileManager.default.removeItem(atPath: path) }

        let fromFile = try resolution([], ["SYNCLINE_REDIS_PASSWORD_FILE": path])
        #expect(fromFile.hexadecimal("redis-password") == [0xbe, 0xef])
        #expect(fromFile.resolved.first?.origin == .environment("SYNCLINE_REDIS_PASSWORD_FILE"))
        let text = SettingsReport.table(fromFile.resolved)
        #expect(text.contains("(hidden)") && !text.contains("beef"))
        #expect(
            try resolution(["--redis-password", "0001"], ["SYNCLINE_REDIS_PASSWORD_FILE": path]).hexadecimal(
                "redis-password"
            ) == [0, 1]
        )

        let error = #expect(throws: SettingsError.self) { try resolution(["--redis-password", "hunter2"], [:]) }
        #expect(error.map { !"\($0)".contains("hunter2") } == true)
        #expect(problems([], ["SYNCLINE_SHARDS_FILE": path]).first?.cause.contains("only secrets") == true)
    }

    @Test("Redis as memory: what contradicts itself is refused, and no message shows a password")
    func memory() throws {
        let redis = ["--memory", "redis"]
        let wrong: [([String], String)] = [
            (redis, "redis-url"),
            (["--redis-url", "redis://h"], "memory"),
            (redis + ["--redis-url", "http://h"], "redis-url"),
            (redis + ["--redis-url", "redis://:hunter2@h", "--redis-password", "hunter2"], "redis-password"),
            (redis + ["--redis-url", "redis://h", "--redis-tls-ca", "ca.pem"], "redis-url"),
            (redis + ["--redis-url", "rediss://h", "--redis-tls-key", "key.pem"], "redis-tls-cert"),
            (redis + ["--redis-url", "redis://h", "--cache-dirty-bytes", "2GiB"], "cache-dirty-bytes"),
            (redis + ["--redis-url", "redis://:hunter2@h:x"], "redis-url"),
            (redis + ["--redis-url", "redis://h", "--redis-password=hunter2", "--host", "10.0.0.1"], "host"),
            (redis + ["--redis-url", "redis://:hunter2@h", "--host", "10.0.0.1"], "host"),
        ]
        for (flags, subject) in wrong {
            let found = problems(flags, [:])
            #expect(found.map(\.subject) == [subject], "\(flags): \(found)")
            #expect(!"\(found)".contains("hunter2"))
        }
        let settings = try Settings.resolve(
            flags: redis + ["--redis-url", "rediss+cluster://a,b:7000"],
            environment: ["SYNCLINE_REDIS_PASSWORD": "hunter2"]
        )
        #expect(settings.redis.address?.description == "rediss+cluster://:***@a:6379,b:7000")
        #expect(settings.redis.address?.password?.revealed == "hunter2")
        var shown = SettingsReport.table(settings.resolved) + String(reflecting: settings)
        dump((settings, settings.redis.address), to: &shown)
        #expect(shown.contains("redis-password") && !shown.contains("hunter2"))
        #expect(ClusterConfiguration(settings) != ClusterConfiguration(Settings()))
    }

    @Test("docs/CONFIGURATION.md is the table")
    func documentation() throws {
        let page = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().appending(path: "docs/CONFIGURATION.md")
        if ProcessInfo.processInfo.environment["SYNCLINE_REWRITE"] == "1" {
            try Data(SettingsReport.markdown().utf8).write(to: page)
        }
        let text = try String(contentsOf: page, encoding: .utf8)
        #expect(text == SettingsReport.markdown(), "run: syncline config docs > docs/CONFIGURATION.md")
        for row in SettingDefinition.all {
            #expect(SettingsReport.help().contains(row.isFileOnly ? row.environmentName : row.flag))
        }
    }

    @Test("edit distance counts a swap of neighbours as one")
    func distance() {
        #expect(Suggestion.distance(Array("shards".utf8), Array("shrads".utf8)) == 1)
        #expect(Suggestion.distance([], Array("abc".utf8)) == 3)
        #expect(Suggestion.nearest(to: "zzzzzz", in: ["shards", "host"]) == nil)
    }

    @Test("the help breaks long descriptions, and loses no word of them")
    func helpWidth() {
        let lines = SettingsReport.help().split(separator: "\n")
        #expect(lines.filter { $0.hasPrefix("  ") && $0.count > 100 } == [])
        let words = lines.flatMap { $0.split(separator: " ") }.joined(separator: " ")
        for row in SettingDefinition.all { #expect(words.contains(row.summary)) }
    }
}

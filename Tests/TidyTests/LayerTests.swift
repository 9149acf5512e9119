// SPDX-License-Identifier: Apache-2.0
import Testing

@Suite("Layers")
struct LayerTests {
    private static let cores = TidyTests.cores
    private static let system = ["Glibc", "Musl", "Darwin", "Synchronization"]
    private static let network = system + ["NIOCore", "NIOPosix"]
    private static let process = network + ["Dispatch", "FoundationEssentials", "Logging"]
    private static let common = ["Formats", "LoopSupport", "Secrets", "Telemetry", "TLS", "Logging"]
    private static let diskAndPeers = ["Wire", "Storage", "Transport", "BackingStore"]
    private static let frontEnd = network + cores + common + ["Ports", "Services"]
    private static let commandLine = process + common + ["Primitives", "SynclineClient", "ArgumentParser"]

    /// Each module may import what stands beside it and nothing else. The lowest layer comes first.
    private static let layers: KeyValuePairs<String, [String]> = [
        "Primitives": [],
        "RaftCore": ["Primitives"],
        "LockCore": ["Primitives"],
        "QueueCore": ["Primitives"],
        "CacheCore": ["Primitives"],
        "AccessCore": ["Primitives"],
        "PlacementCore": ["Primitives"],
        "Replica": cores.filter { $0 != "Replica" },
        // Lua's numbers are those of C: it takes `pow`, `strtod`, `vsnprintf` and their kin, which have no effects.
        "ScriptCore": ["Glibc"],

        "RESP": system + ["NIOCore"],
        "SynclineClient": network + [
            "RESP", "NIOSSL", "NIOTLS", "SwiftASN1", "Logging", "ServiceLifecycle", "Instrumentation",
            "ServiceContextModule",
        ],

        "Formats": system + ["Primitives", "NIOCore"],
        "LoopSupport": network,
        "Secrets": system + ["Primitives", "FoundationEssentials", "CProcess", "Crypto"],
        "Telemetry": system + ["Primitives", "QueueCore", "CacheCore", "Secrets", "Logging"],
        "TLS": process + [
            "Primitives", "Secrets", "Telemetry", "NIOSSL", "NIOTLS", "Crypto", "_CryptoExtras", "X509", "SwiftASN1",
        ],
        "HTTPServer": network + common + ["RESP", "NIOHTTP1"],

        "Wire": cores + ["CChecksum"],
        "Storage": system + ["Primitives", "RaftCore", "PlacementCore", "Wire", "CChecksum"],
        "BackingStore": network + [
            "Primitives", "CacheCore", "ScriptCore", "RESP", "Secrets", "TLS", "NIOSSL", "Logging",
        ],
        "Transport": network + [
            "Primitives", "RaftCore", "PlacementCore", "Replica", "Wire", "Telemetry", "TLS", "Logging",
        ],
        "Ports": cores + ["Secrets", "NIOCore"],
        "Settings": process + cores + common + diskAndPeers + ["Ports"],
        "Encryption": network + cores + common + ["Ports"],
        // Neither of these two knows the other, so they compile side by side.
        "Engine": process + cores + common + diskAndPeers + ["Ports", "Settings"],
        "Services": network + cores + common + ["Ports", "Encryption", "ScriptCore", "NIOHTTP1"],

        "Catalogue": frontEnd + ["RESP"],
        "RESPFrontEnd": frontEnd + ["Catalogue", "RESP", "ScriptCore"],
        "SQSFrontEnd": frontEnd + ["HTTPServer", "NIOHTTP1"],
        "HTTPFrontEnd": frontEnd + ["Catalogue", "SQSFrontEnd", "HTTPServer", "CDashboard", "NIOHTTP1"],

        "Node": process + frontEnd + diskAndPeers + [
            "Settings", "Engine", "Encryption", "HTTPServer", "RESPFrontEnd", "SQSFrontEnd", "HTTPFrontEnd",
        ],
        "CommandSupport": commandLine + ["CProcess", "Settings", "Storage", "NIOHTTP1"],
        "ClientCommands": commandLine + frontEnd + ["CommandSupport", "Settings", "Storage", "Catalogue"],
        "BenchCommands": commandLine + ["CommandSupport", "RESP", "Histogram"],
        "NodeCommands": commandLine + [
            "CommandSupport", "ClientCommands", "BenchCommands", "Ports", "Settings", "Engine", "Node",
        ],
        "syncline": ["NodeCommands"],

        "Simulator": cores + ["Wire"],
        "syncline-sim": system + ["Primitives", "Simulator", "ArgumentParser"],
    ]

    private let sources = SourceTree.shared.swift.filter(\.isSource)

    @Test("the table has every module, and lets none import a later one")
    func order() {
        let modules = Self.layers.map(\.key)
        #expect(Set(modules) == Set(sources.map(\.module)))
        for (index, (module, allowed)) in Self.layers.enumerated() {
            #expect(Set(allowed).isDisjoint(with: modules[index...]), "\(module) may import a higher layer")
        }
    }

    @Test("every module imports only what its layer allows")
    func imports() {
        for file in sources {
            let allowed = Self.layers.first { $0.key == file.module }?.value ?? []
            for name in file.code.compactMap(Self.imported) {
                let folder = name == "SynclineClient" ? name : String(name.trimmingPrefix("Syncline"))
                #expect(allowed.contains(folder), "\(file.path) imports \(name)")
            }
        }
    }

    @Test("nothing calls a private function of NIO, which a patch release may remove")
    func privateInterfaces() {
        for file in sources where file.code.contains(where: { Self.imported(by: $0)?.hasPrefix("NIO") == true }) {
            #expect(!file.code.contains { $0.contains(/\._[a-zA-Z]/) }, "\(file.path) uses an underscored name")
        }
    }

    @Test(
        "an import is recognised in every form",
        arguments: ["import A", "    package import A", "@preconcurrency public import A", "import struct A.B"]
    )
    func form(line: String) { #expect(Self.imported(by: line) == "A") }

    private static func imported(by line: String) -> String? {
        let words = line.split(separator: " ")
        return words.contains("import") ? words.last.map { String($0.prefix { $0 != "." }) } : nil
    }
}

// SPDX-License-Identifier: Apache-2.0
import Testing

@Suite("Layers")
struct LayerTests {
    /// The lowest layer comes first. The modules of one layer do not know each other.
    private static let layers = [
        ["Primitives", "ScriptCore", "CChecksum", "CProcess", "CDashboard"],
        ["CollectionCore"],
        ["RaftCore", "LockCore", "QueueCore", "CacheCore", "AccessCore", "PlacementCore"],
        ["Replica"],
        ["RESP", "Formats", "LoopSupport", "Secrets", "Wire"],
        ["Telemetry", "Storage", "Ports"],
        ["TLS", "Encryption", "SimFiles"],
        ["HTTPServer", "Transport", "BackingStore"],
        ["Settings"],
        ["Engine", "Services"],
        ["Catalogue", "RedisCommands"],
        ["RESPFrontEnd", "SQSFrontEnd", "HTTPFrontEnd", "Simulator"],
        ["Node", "SynclineClient"],
        ["CommandSupport"],
        ["ClientCommands", "BenchCommands"],
        ["NodeCommands"],
        ["syncline", "syncline-sim"],
    ]
    private static let pure = TidyTests.cores + ["ScriptCore", "Wire"]
    private static let foundationUsers = ["Secrets", "TLS", "Settings", "Engine", "Simulator"]

    private let sources = SourceTree.shared.swift.filter(\.isSource)

    // The compiler checks that each import is declared in Package.swift.
    @Test("every module imports only lower layers")
    func order() throws {
        for file in sources {
            let layer = try #require(Self.layers.firstIndex { $0.contains(file.module) }, "\(file.module) has no layer")
            let lower = Self.layers[..<layer].joined()
            for name in file.code.compactMap(Self.imported) where name.hasPrefix("Syncline") {
                #expect(lower.contains { name == $0 || name == "Syncline" + $0 }, "\(file.path) imports \(name)")
            }
        }
    }

    @Test("the client knows nothing of the server, and services and front ends nothing of disks and peers")
    func separation() {
        let hidden = ["Wire", "Storage", "Transport", "BackingStore", "Settings", "Engine"].map { "Syncline" + $0 }
        for file in sources {
            let own = Set(file.code.compactMap(Self.imported).filter { $0.hasPrefix("Syncline") })
            if file.path.hasPrefix("Sources/Client/") { #expect(own.isSubset(of: ["SynclineRESP"]), "\(file.path)") }
            if file.path.hasPrefix("Sources/FrontEnds/") || file.module == "Services" {
                #expect(own.isDisjoint(with: hidden), "\(file.path)")
            }
        }
    }

    @Test("pure modules import nothing of the system, and few others import Foundation or Dispatch")
    func systemModules() {
        for file in sources {
            for name in file.code.compactMap(Self.imported) where !name.hasPrefix("Syncline") {
                #expect(Self.mayImport(name, into: file), "\(file.path) imports \(name)")
            }
        }
    }

    private static func mayImport(_ name: String, into file: SourceFile) -> Bool {
        // Lua's numbers are those of C: it takes `pow`, `strtod`, `vsnprintf` and their kin, which have no effects.
        if pure.contains(file.module) { return file.module == "ScriptCore" && name == "Glibc" }
        guard name == "FoundationEssentials" || name == "Dispatch" else { return !name.hasPrefix("Foundation") }
        return foundationUsers.contains(file.module) || file.path.hasPrefix("Sources/Program/")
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

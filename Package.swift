// swift-tools-version: 6.2
// SPDX-License-Identifier: Apache-2.0
import PackageDescription

// MARK: Flags

let common: [SwiftSetting] = [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .treatAllWarnings(as: .error, .when(configuration: .debug)),
]

// Each loop owns what it changes and debug builds check that, so release builds leave the dynamic exclusivity checks
// out. The client keeps them, because it runs on an application's threads.
let server = common + [.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release))]

// Without this the generic containers of Primitives are not specialised in other targets and are three to five times
// slower (docs/DECISIONS.md). If more than one of our targets has it, the link fails with duplicate symbols.
let generic = server + [.unsafeFlags(["-enable-cmo-everything"], .when(configuration: .release))]

// The trait compiles in classic bugs, which a test can switch on to see that the checkers find them.
let planted: [SwiftSetting] = [.define("PLANTED_BUGS", .when(traits: ["PlantedBugs"]))]

// A debug build can also leave out a rule of the coherence protocol, so that small worlds show that it is needed.
let removable = planted + [.define("PLANTED_BUGS", .when(configuration: .debug))]

// These tests leave the work to the code under test, and optimising them would take longer than running them.
let light = common + [.unsafeFlags(["-Onone"])]

// Calls into a static runtime are direct, which gives 7 % more lock pairs per second, and the program runs where Swift
// is not installed. The libraries are those that the static Foundation needs and does not name itself.
let staticRuntime: [LinkerSetting] = [
    .unsafeFlags(["-static-stdlib"], .when(platforms: [.linux])),
    .linkedLibrary("_FoundationCollections", .when(platforms: [.linux])),
    .linkedLibrary("_FoundationCShims", .when(platforms: [.linux])),
    .linkedLibrary("stdc++", .when(platforms: [.linux])),
]

// MARK: Packages

// An application that adds the client inherits these ranges, so none may be narrower than it has to be.
let simulatorPackages: [Package.Dependency] = [
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
    .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
    .package(url: "https://github.com/apple/swift-crypto", "3.12.3"..<"5.0.0"),
]
let otherPackages: [Package.Dependency] = [
    .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.37.6"),
    .package(url: "https://github.com/apple/swift-certificates", from: "1.21.1"),
    .package(url: "https://github.com/apple/swift-asn1", from: "1.7.4"),
    .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.7.3"),
    .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0"),
]

let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nio = [nioCore, .product(name: "NIOPosix", package: "swift-nio")]
let nioHTTP = Target.Dependency.product(name: "NIOHTTP1", package: "swift-nio")
let nioEmbedded = Target.Dependency.product(name: "NIOEmbedded", package: "swift-nio")
let nioSSL = Target.Dependency.product(name: "NIOSSL", package: "swift-nio-ssl")
let nioTLS = Target.Dependency.product(name: "NIOTLS", package: "swift-nio")
let crypto = Target.Dependency.product(name: "Crypto", package: "swift-crypto")
let cryptoExtras = Target.Dependency.product(name: "_CryptoExtras", package: "swift-crypto")
let x509 = Target.Dependency.product(name: "X509", package: "swift-certificates")
let asn1 = Target.Dependency.product(name: "SwiftASN1", package: "swift-asn1")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let arguments = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let histogram = Target.Dependency.product(name: "Histogram", package: "hdrhistogram-swift")
let clientTraits: [Target.Dependency] = [
    .product(
        name: "ServiceLifecycle",
        package: "swift-service-lifecycle",
        condition: .when(traits: ["ServiceLifecycleSupport"])
    ),
    .product(
        name: "Instrumentation",
        package: "swift-distributed-tracing",
        condition: .when(traits: ["TracingSupport"])
    ),
]

// MARK: Targets

func folder(of path: String) -> String { String(path.split(separator: "/").last ?? "") }

/// All packages of an application share one space of module names, so ours have a prefix that their folders lack.
func name(_ folder: String) -> String { folder.hasPrefix("Syncline") ? folder : "Syncline" + folder }

func named(_ uses: [Target.Dependency]) -> [Target.Dependency] {
    uses.map { if case .byNameItem(let folder, _) = $0 { .target(name: name(folder)) } else { $0 } }
}

@MainActor
func cModule(_ path: String, exclude: [String] = [], _ flags: [CSetting] = []) -> Target {
    .target(name: name(folder(of: path)), path: path, exclude: exclude, cSettings: flags)
}

@MainActor
func module(_ path: String, _ uses: [Target.Dependency], _ flags: [SwiftSetting] = server) -> Target {
    .target(name: name(folder(of: path)), dependencies: named(uses), path: path, swiftSettings: flags)
}

@MainActor
func program(
    _ path: String,
    _ uses: [Target.Dependency],
    _ flags: [SwiftSetting] = server,
    link: [LinkerSetting] = []
) -> Target {
    .executableTarget(
        name: folder(of: path),
        dependencies: named(uses),
        path: path,
        swiftSettings: flags,
        linkerSettings: link
    )
}

@MainActor
func tests(_ name: String, _ uses: [Target.Dependency], _ flags: [SwiftSetting] = common, data: String...) -> Target {
    .testTarget(name: name, dependencies: named(uses + ["TestSupport"]), exclude: data, swiftSettings: flags)
}

let machines: [Target.Dependency] = [
    "Primitives", "RaftCore", "LockCore", "QueueCore", "CollectionCore", "CacheCore", "AccessCore",
]
let cores = machines + ["PlacementCore", "Replica"]

// These modules and their tests need no package, so `make core` builds them alone.
let inner: [Target] = [
    module("Sources/Core/Primitives", [], generic + planted),
    module("Sources/Core/RaftCore", ["Primitives"], server + planted),
    module("Sources/Core/LockCore", ["Primitives"], server + planted),
    module("Sources/Core/QueueCore", ["Primitives"], server + planted),
    module("Sources/Core/CollectionCore", ["Primitives"]),
    module("Sources/Core/CacheCore", ["Primitives", "CollectionCore"], server + removable),
    module("Sources/Core/AccessCore", ["Primitives"]),
    module("Sources/Core/ScriptCore", []),
    module("Sources/Core/PlacementCore", ["Primitives"], server + planted),
    module("Sources/Core/Replica", machines + ["PlacementCore"], server + planted),
    cModule("Sources/Server/CChecksum", [.unsafeFlags(["-O2"])]),
    module("Sources/Server/Wire", cores + ["CChecksum"]),
    module(
        "Sources/Server/Storage",
        ["Primitives", "RaftCore", "PlacementCore", "Wire", "CChecksum"],
        server + planted
    ),
    module("Sources/Proof/SimFiles", ["Primitives", "Storage"]),

    cModule("Tests/Support/CSerialTests"),
    module("Tests/Support/TestSupport", ["CSerialTests", "Primitives"], common),
    module("Tests/Support/ScriptTesting", ["Primitives"], common),
    tests("PrimitivesTests", ["Primitives"]),
    tests("RaftCoreTests", ["RaftCore", "Primitives"], server + planted),
    tests("LockCoreTests", ["LockCore", "Primitives", "ScriptTesting"], light + planted, data: "Scripts"),
    tests("QueueCoreTests", ["QueueCore", "Primitives", "ScriptTesting"], light, data: "Scripts"),
    tests("CollectionCoreTests", ["CollectionCore", "Primitives", "ScriptTesting"]),
    tests("CacheCoreTests", ["CacheCore", "CollectionCore", "Primitives", "ScriptTesting"], server + removable),
    tests("AccessCoreTests", ["AccessCore", "Primitives"]),
    tests("ScriptCoreTests", ["ScriptCore", "ScriptTesting"], data: "Scripts"),
    tests("PlacementCoreTests", ["PlacementCore", "Primitives", "Replica"], light + planted),
    tests("ReplicaTests", cores, light + planted),
    tests("CChecksumTests", ["CChecksum"]),
    tests("WireTests", cores + ["Wire", "ScriptTesting"]),
    tests("StorageTests", ["Storage", "SimFiles", "Wire", "Primitives", "RaftCore", "PlacementCore"], light),
]

// The node below its front ends, and the simulator that runs it. They need no TLS.
let simulated: [Target] = [
    module("Sources/Common/Formats", ["Primitives", nioCore]),
    module("Sources/Common/LoopSupport", nio),
    cModule("Sources/Common/CProcess"),
    module("Sources/Common/Secrets", ["Primitives", "CProcess", crypto]),
    module("Sources/Common/Telemetry", ["Primitives", "QueueCore", "CacheCore", "Secrets", logging]),
    module("Sources/Server/Ports", cores + ["Secrets", nioCore], server + planted),
    module(
        "Sources/Server/Engine",
        cores + ["Formats", "LoopSupport", "Secrets", "Telemetry", "Wire", "Storage", "Ports", nioCore, logging],
        server + planted
    ),
    module(
        "Sources/Server/Encryption",
        ["Primitives", "CacheCore", "LoopSupport", "Secrets", "Telemetry", "Ports", nioCore]
    ),
    module(
        "Sources/Server/Services",
        cores + [
            "ScriptCore", "Formats", "LoopSupport", "Secrets", "Telemetry", "Ports", "Encryption", nioCore, nioHTTP,
            logging,
        ],
        server + planted
    ),
    module("Sources/Client/RESP", [nioCore], common),
    module(
        "Sources/FrontEnds/RedisCommands",
        cores + ["ScriptCore", "RESP", "Formats", "Telemetry", "Ports", "Services", nioCore, logging]
    ),
    module(
        "Sources/Proof/Simulator",
        cores + [
            "ScriptCore", "LoopSupport", "Telemetry", "Wire", "Storage", "SimFiles", "Ports", "Engine", "Services",
            "RESP", "RedisCommands", nioCore, logging,
        ],
        server + planted
    ),
    program("Sources/Proof/syncline-sim", ["Simulator", "Primitives", arguments], server + planted),
    tests("SimulationTests", ["Simulator", "Wire", "Replica", "CacheCore", "RaftCore", "Primitives"]),
]

let frontEnds: [Target.Dependency] =
    cores + nio + [
        "ScriptCore", "RESP", "Formats", "LoopSupport", "Secrets", "Telemetry", "HTTPServer", "Ports", "Services",
        "Encryption", "Catalogue", "RedisCommands", "RESPFrontEnd", "HTTPFrontEnd", nioHTTP, nioEmbedded, logging,
    ]

let outer: [Target] = [
    module("Sources/Client/SynclineClient", nio + clientTraits + ["RESP", nioSSL, nioTLS, asn1, logging], common),

    module(
        "Sources/Common/TLS",
        nio + [
            "Primitives", "Formats", "Secrets", "Telemetry", nioSSL, nioTLS, crypto, cryptoExtras, x509, asn1, logging,
        ]
    ),
    module("Sources/Common/HTTPServer", nio + ["RESP", "Formats", "LoopSupport", "Telemetry", "TLS", nioHTTP]),

    module(
        "Sources/Server/Transport",
        nio + ["Primitives", "RaftCore", "PlacementCore", "Replica", "Wire", "Telemetry", "TLS", "Ports", logging]
    ),
    module(
        "Sources/Server/BackingStore",
        nio + ["Primitives", "CacheCore", "ScriptCore", "RESP", "Secrets", "TLS", "Ports", nioSSL, logging]
    ),
    module(
        "Sources/Server/Settings",
        nio + [
            "Primitives", "CacheCore", "PlacementCore", "Formats", "Secrets", "Wire", "Storage", "Transport",
            "BackingStore", "Ports", logging,
        ]
    ),

    module(
        "Sources/FrontEnds/Catalogue",
        cores + ["RESP", "Formats", "Secrets", "Telemetry", "Ports", "Services", nioCore]
    ),
    module(
        "Sources/FrontEnds/RESPFrontEnd",
        cores + nio + [
            "ScriptCore", "RESP", "Formats", "LoopSupport", "Secrets", "Telemetry", "TLS", "Ports", "Services",
            "Catalogue", "RedisCommands", logging,
        ]
    ),
    module(
        "Sources/FrontEnds/SQSFrontEnd",
        [
            "Primitives", "QueueCore", "AccessCore", "Replica", "Formats", "LoopSupport", "Secrets", "TLS",
            "HTTPServer", "Ports", "Services", nioCore, nioHTTP,
        ]
    ),
    cModule("Sources/FrontEnds/CDashboard", exclude: ["Page"]),
    module(
        "Sources/FrontEnds/HTTPFrontEnd",
        cores + [
            "Formats", "LoopSupport", "Secrets", "Telemetry", "TLS", "HTTPServer", "Ports", "Services", "Catalogue",
            "CDashboard", nioCore, nioHTTP, logging,
        ]
    ),

    module(
        "Sources/Program/Node",
        cores + nio + [
            "Formats", "Secrets", "Telemetry", "TLS",
            "HTTPServer", "Wire", "Encryption",
            "Storage", "Transport", "BackingStore", "Ports", "Settings", "Engine", "Services", "RESPFrontEnd",
            "SQSFrontEnd", "HTTPFrontEnd", logging,
        ]
    ),
    module(
        "Sources/Program/CommandSupport",
        nio + [
            "Primitives", "SynclineClient", "CProcess", "Secrets", "Telemetry", "Storage", "Settings", nioHTTP,
            arguments,
        ]
    ),
    module(
        "Sources/Program/ClientCommands",
        nio + [
            "Primitives", "AccessCore", "PlacementCore", "Replica", "SynclineClient", "Formats", "Secrets", "Telemetry",
            "TLS", "Storage", "Ports", "Settings", "Services", "Catalogue", "CommandSupport", "RESP", "CacheCore",
            "CollectionCore", "QueueCore", "RaftCore", arguments,
        ]
    ),
    module(
        "Sources/Program/BenchCommands",
        nio + ["Primitives", "RESP", "SynclineClient", "TLS", "CommandSupport", arguments, histogram]
    ),
    module(
        "Sources/Program/NodeCommands",
        [
            "Formats", "Secrets", "Telemetry", "TLS", "Ports", "Settings", "Engine", "Node", "CommandSupport",
            "ClientCommands", "BenchCommands", nioCore, logging, arguments,
        ]
    ),
    program("Sources/Program/syncline", ["NodeCommands"], link: staticRuntime),

    // The example is also a package of its own. The tests use this build, whose dependencies are compiled anyway.
    .executableTarget(
        name: "SynclineInvoices",
        dependencies: ["SynclineClient"],
        path: "examples/swift/Sources/invoices",
        swiftSettings: common
    ),

    module("Tests/Support/FaultProxy", nio + ["Primitives"], common),
    module("Tests/Support/ClientTestSupport", nio + ["RESP"], common),
    tests("RESPTests", ["RESP", nioCore]),
    tests(
        "SynclineClientTests",
        nio + ["SynclineClient", "RESP", "ClientTestSupport", "Secrets", "TLS", nioSSL, nioEmbedded, logging]
    ),
    tests("TelemetryTests", ["Telemetry", "Primitives", "CacheCore", logging]),
    tests(
        "TransportTests",
        cores + nio + [
            "Transport", "Ports", "FaultProxy", "Wire", "Secrets", "Telemetry", "TLS", crypto, x509, asn1, logging,
        ]
    ),
    tests(
        "BackingStoreTests",
        nio + [
            "BackingStore", "Ports", "CacheCore", "ScriptCore", "Primitives", "RESP", "Secrets", "ClientTestSupport",
            logging,
        ]
    ),
    tests(
        "SettingsTests",
        ["Primitives", "Formats", "Secrets", "Wire", "Transport", "BackingStore", "Ports", "Settings"]
    ),
    tests("EngineTests", cores + ["Telemetry", "Wire", "Storage", "Ports", "Settings", "Engine", "Simulator"]),
    // Only a test target may look inside other modules in every build.
    .testTarget(
        name: name("FrontEndSupport"),
        dependencies: named(frontEnds + ["TestSupport"]),
        path: "Tests/Support/FrontEndSupport",
        swiftSettings: common
    ),
    tests("ServicesTests", frontEnds + ["FrontEndSupport"]),
    tests("RedisCommandsTests", cores + ["Services", "RedisCommands", "Simulator", "ScriptTesting"]),
    tests("CatalogueTests", frontEnds + ["FrontEndSupport"]),
    tests("RESPFrontEndTests", frontEnds + ["FrontEndSupport"], data: "Scripts"),
    tests("HTTPFrontEndTests", frontEnds + ["FrontEndSupport"], data: "Scripts"),
    tests("SQSFrontEndTests", frontEnds + ["SQSFrontEnd", "FrontEndSupport"]),
    tests("NodeTests", ["PlacementCore", "Telemetry", "Wire", "Ports", "Settings", "Engine", "Node"]),
    tests(
        "CommandLineTests",
        nio + [
            "Primitives", "RESP", "SynclineClient", "CommandSupport", "ClientCommands", "BenchCommands", "NodeCommands",
            "ClientTestSupport", nioEmbedded, nioHTTP, arguments,
        ]
    ),
    tests("ClusterTests", cores + nio + ["FaultProxy", "Wire", "Simulator", "SynclineClient"]),
    tests("TidyTests", []),
]

// The modules whose parsers Tests/Fuzz tries.
let fuzzed: [Target.Dependency] = cores + ["ScriptCore", "RESP", "Formats", "Wire", "Storage", "SQSFrontEnd"]
let fuzzerUses: [Target.Dependency] = fuzzed + ["Simulator", nioCore]

let package = Package(
    name: "syncline",
    // `Mutex` needs this version. The server needs Linux, and the client is tested only there.
    platforms: [.macOS(.v15)],
    traits: [
        .trait(name: "ServiceLifecycleSupport", description: "The client as a service of swift-service-lifecycle."),
        .trait(name: "TracingSupport", description: "The current trace context in the headers of published messages."),
        .trait(name: "PlantedBugs", description: "Bugs that the simulator must find, for test builds only."),
    ],
    swiftLanguageModes: [.v6]
)

// SwiftPM fetches every package and builds every test that it sees, so scripts/swift.sh can ask for a part only.
switch Context.environment["SYNCLINE_PART"] {
case "core": package.targets = inner
case "planted":
    package.dependencies = simulatorPackages
    // These have no deep test, and the debug build runs all that they have.
    let unused = ["CChecksum", "Primitives", "AccessCore", "Wire", "ScriptCore", "CollectionCore"].map { $0 + "Tests" }
    package.targets = inner.filter { !unused.contains($0.name) } + simulated
case "fuzz":
    package.dependencies = simulatorPackages + otherPackages
    let fuzzer = program("Tests/Fuzz", fuzzerUses, common, link: [.unsafeFlags(["-sanitize=fuzzer"])])
    fuzzer.exclude = ["words.txt"]
    package.targets = inner + simulated + outer + [fuzzer]
    // The parsers are optimised, but keep the debug build's checks of the bounds of unsafe buffers.
    for case .byNameItem(let folder, _) in fuzzed {
        package.targets.first { $0.name == name(folder) }?.swiftSettings?
            .append(.unsafeFlags(["-sanitize=fuzzer", "-O", "-assert-config", "Debug", "-gline-tables-only"]))
    }
default:
    package.dependencies = simulatorPackages + otherPackages
    // The fuzzer's targets are compiled with the tests, so that a change cannot break them unseen.
    package.targets = inner + simulated + outer + [tests("Fuzz", fuzzerUses, data: "main.swift", "words.txt")]
    package.products = [
        .library(name: "SynclineClient", targets: ["SynclineClient"]),
        .executable(name: "syncline", targets: ["syncline"]),
        .executable(name: "syncline-sim", targets: ["syncline-sim"]),
    ]
}

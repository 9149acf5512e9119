// swift-tools-version: 6.3
// SPDX-License-Identifier: Apache-2.0
import PackageDescription

let package = Package(
    name: "invoices",
    // A package of your own names the repository instead: .package(url: "…/syncline.git", branch: "main")
    dependencies: [.package(name: "syncline", path: "../..")],
    targets: [
        .executableTarget(name: "invoices", dependencies: [.product(name: "SynclineClient", package: "syncline")])
    ]
)

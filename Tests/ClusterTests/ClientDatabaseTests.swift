// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import Testing

extension RealProcesses {
    @Suite("The Swift client's databases")
    struct ClientDatabases {
        @Test("a client keeps its database when its node restarts, and clears no other")
        func apart() async throws {
            let cluster = try TestCluster(nodes: 1)
            defer { try? cluster.killAll() }
            try cluster.startAll()
            try cluster.waitForNewestLevel()
            let endpoints = cluster.nodes.map { Endpoint(host: $0.host, port: $0.clientPort) }
            var configuration = SynclineClient.Configuration()
            configuration.database = 1
            let zero = SynclineClient(endpoints: endpoints)
            let one = SynclineClient(endpoints: endpoints, configuration: configuration)
            try await one.cache.set("k", "one")
            try await zero.cache.removeAll()
            try await zero.cache.set("k", "zero")
            try cluster.nodes[0].stop()
            try cluster.startAll()
            #expect(try await one.cache.text("k") == "one")
            try await one.cache.removeAll()
            #expect(try await one.cache.count() == 0)
            #expect(try await zero.cache.text("k") == "zero")
            await zero.close()
            await one.close()
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineCommandSupport

extension LocalCluster {
    /// Runs `body` with one cache for each node. Its client knows no other node, so it reads only there.
    func withCaches(_ body: ([Cache]) async throws -> Void) async throws {
        var configuration = SynclineClient.Configuration()
        configuration.followsNodes = false
        let clients = nodes.map { SynclineClient(endpoints: [$0.client], configuration: configuration) }
        try await ensuring {
            try await body(clients.map(\.cache))
        } cleanUp: {
            for client in clients { await client.close() }
        }
    }

    /// Shows the command that kills a node, kills it and waits until it is gone.
    func kill(_ node: Node, _ narrator: DemoNarrator) async {
        guard let process = process(of: node) else { return }
        narrator.command("kill -9 \(process.pid)        # \(node.name)")
        await process.killAndWait()
    }

    /// Reports each node that exits, until the task is cancelled.
    func watch() async throws {
        await withTaskGroup(of: Void.self) { group in
            for node in nodes {
                group.addTask { [self] in
                    if await ending(of: node) != nil {
                        Console.note("\(node.name) has exited; see \(logPath(of: node))")
                    }
                }
            }
        }
        while !Task.isCancelled { try await Task.sleep(for: .seconds(3600)) }
    }
}

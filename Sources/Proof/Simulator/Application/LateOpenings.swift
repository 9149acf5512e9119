// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineLockCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica

/// A port on which every third `LOCK.TAKE` opens its session late, as if that had to be sent again. The router lets a
/// later request overtake so rarely that no seed would show it.
final class LateOpenings: RequestPort {
    private let port: any RequestPort

    init(_ port: any RequestPort) { self.port = port }

    var eventLoop: any EventLoop { port.eventLoop }
    var shardCount: Int { port.shardCount }

    func submit(_ request: Request, to shard: ShardID?, timeout: Interval?, completion: @escaping (Response) -> Void)
        -> RequestHandle
    {
        guard case .lock(.openSession(let open)) = request, case let name = "\(open.id)", name.hasPrefix("take"),
            StableHash.fnv1a(name.utf8).isMultiple(of: 3)
        else {
            return port.submit(request, to: shard, timeout: timeout, completion: completion)
        }
        eventLoop.assumeIsolated().execute { [port] in
            port.submit(request, to: shard, timeout: timeout, completion: completion)
        }
        return RequestHandle(0)
    }

    func cancel(_ handle: RequestHandle) { port.cancel(handle) }

    func watch(namespace: Name, names: [Name], sink: @escaping (LockEvent) -> Void) -> WatchHandle {
        port.watch(namespace: namespace, names: names, sink: sink)
    }

    func unwatch(_ handle: WatchHandle) { port.unwatch(handle) }
}

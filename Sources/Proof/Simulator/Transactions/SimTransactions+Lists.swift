// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePorts
import SynclinePrimitives
import SynclineServices

/// The keys that hold a list. Its elements together are the value that a string would have, so one checker serves both.
extension SimTransactions {
    func isList(_ key: Int) -> Bool { swarm.hasCollections && key % 4 != 3 }

    func reading(_ key: Int) -> CacheRequest {
        guard isList(key) else { return .read(keys[key].key) }
        return .collections(CollectionRequest(keys: [keys[key].key], program: .each([.wholeList])))
    }

    /// Returns the requests that do to the key what the operation does to a string.
    func requests(_ operation: CacheOperation, on key: Int) -> [CacheRequest] {
        guard operation != .get else { return [reading(key)] }
        let operations: [CacheOperation] =
            switch operation {
            case _ where !isList(key): [operation]
            case .append(let number): [push(number)]
            case .set(let number, let expiry, _, _):
                [.delete, push(number), .expire(expiry, condition: .always, wantsValue: false)]
            case .remove where random.chance(1, in: 2): [.collection(.init(.list, .trim(first: 1, last: 0)))]
            default: [operation]
            }
        return operations.map { .write(keys[key].key, $0, CacheWriteOptions()) }
    }

    /// Empty elements make some lists too long for a line.
    private func push(_ number: [UInt8]) -> CacheOperation {
        let padding = [[UInt8]](repeating: [], count: random.chance(1, in: 2) ? 256 : 0)
        return .collection(.init(.list, .push([number] + padding, atHead: false, creates: true)))
    }
}

extension CollectionOperation {
    static let wholeList = CollectionOperation(.list, .read(Selection()))
}

extension CollectionAnswer {
    var joined: [UInt8]? {
        guard case .members(let members) = self else { return nil }
        var value: [UInt8] = []
        members.forEach { name, _ in value += name }
        return value
    }
}

extension CacheCurrent {
    var joined: [UInt8]? { collection?.answer(.wholeList)?.joined ?? value }
}

extension CacheResult {
    /// The numbers that a read has seen.
    var seen: [Int]? {
        switch self {
        case .read(let read): SerialOrder.list(read.value)
        case .collected(let answers, _): SerialOrder.list(answers.last?.joined)
        default: nil
        }
    }
}

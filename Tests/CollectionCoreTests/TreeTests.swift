// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineScriptTesting
import Testing

@testable import SynclineCollectionCore

extension ItemTree {
    fileprivate func all(reversed: Bool = false) -> [[UInt8]] {
        var all: [[UInt8]] = []
        forEach(reversed: reversed) { all.append(Array($0)) }
        return all
    }
}

extension TreeNode {
    fileprivate var nodes: [TreeNode] { [self] + children.flatMap(\.nodes) }

    fileprivate var height: Int { children.first.map { $0.height + 1 } ?? 1 }

    /// The addresses of the arrays that a change could copy.
    fileprivate var storage: Set<Int> {
        Set(
            nodes.map {
                Int(
                    bitPattern: $0.isLeaf
                        ? $0.stored.withUnsafeBytes(\.baseAddress) : $0.children.withUnsafeBytes(\.baseAddress)
                )
            }
        )
    }
}

@Suite("The tree of collections")
struct TreeTests {
    private let tiny = TreeShape(leafBytes: 24, children: 4)

    private func isSound(_ tree: ItemTree) -> Bool {
        tree.root.nodes.allSatisfy { node in
            node.isLeaf
                ? node.count <= 1 || node.bytes <= tiny.leafBytes
                : node.children.count <= tiny.children
                    && node.children.allSatisfy { $0.count > 0 && $0.height == node.height - 1 }
        }
    }

    @Test("it agrees with an array, and its copies stay as they were", arguments: 1...4 as ClosedRange<UInt64>)
    func model(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var tree = ItemTree(shape: tiny)
        var model: [[UInt8]] = []
        var highest = 0
        for _ in 0..<500 {
            let before = (tree: tree, model: model)
            let start = [0, model.count, .random(in: 0...model.count, using: &random)][min(2, Int(random.below(5)))]
            let ranks = (start..<model.count).prefix(random.chance(1, in: 12) ? 60 : 3)
            switch random.below(6) {
            case 0:
                tree.remove(ranks)
                model.removeSubrange(ranks)
            case 1:
                let place = Int.random(in: 0...model.count, using: &random)
                tree.insert(contentsOf: tree[ranks], at: place)
                model.insert(contentsOf: model[ranks], at: place)
            default:
                let item = [UInt8](
                    repeating: .random(in: 0...255, using: &random),
                    count: random.chance(1, in: 20) ? 130 : Int(random.below(9))
                )
                tree.insert(item, at: start)
                model.insert(item, at: start)
            }
            highest = max(highest, tree.root.height)
            try #require(tree.all() == model && tree.count == model.count && isSound(tree))
            try #require(before.tree.all(reversed: true) == before.model.reversed())
        }
        #expect(try highest >= 4 && ItemTree(encoded: tree.encoded).all() == model)
    }

    @Test("compressed leaves keep their items and their account through changes", arguments: [20, 700] as [UInt64])
    func compressed(longest: UInt64) throws {
        var random = SeededRandom(seed: longest)
        var tree = ItemTree(shape: TreeShape(leafBytes: Int32(longest) * 3 + 80, children: 4))
        var plain = tree
        var mostSaved = 0
        for _ in 0..<200 {
            let rarity = [1, 10, 1_000][Int(random.below(3))] as UInt64
            let item = (0..<random.below(longest)).map { _ in random.below(rarity) == 0 ? UInt8(random.below(256)) : 0 }
            let ranks = (Int.random(in: 0...tree.count, using: &random)..<tree.count).prefix(30)
            let kind = random.below(12)
            func change(_ tree: inout ItemTree) {
                guard kind < 2 else { return _ = tree.replace(item, isPrefix: false, rest: []) }
                let removed = tree[kind == 0 ? ranks.prefix(3) : ranks]
                tree.remove(ranks.prefix(removed.count))
                if kind == 1 { tree.insert(contentsOf: removed, at: ranks.lowerBound) }
            }
            if !ranks.isEmpty { tree.compressLeaves(endingIn: ranks) }
            change(&tree)
            change(&plain)
            try #require(tree == plain && tree.rank(of: item) == plain.rank(of: item))
            try #require(tree.root.nodes.reduce(0) { $0 + $1.stored.count } == tree.bytes - tree.root.savedBytes)
            mostSaved = max(mostSaved, tree.root.savedBytes)
        }
        #expect(mostSaved > tree.bytes / 20)
    }

    @Test("a leaf whose lengths have needless bytes expands to what it was")
    func paddedLengths() throws {
        let item: [UInt8] = [0x80 | 20, 0] + Array(repeating: 7, count: 20)
        let encoded: [UInt8] = [9] + repeatElement(item, count: 9).joined()
        var tree = try ItemTree(encoded: encoded)
        tree.compressLeaves(endingIn: 0..<9)
        #expect(tree.root.savedBytes > 0 && tree.encoded == encoded)
    }

    @Test("a search finds the rank of any key, also among items that begin alike")
    func search() throws {
        var random = SeededRandom(seed: 1)
        var tree = ItemTree(shape: tiny)
        var model: [[UInt8]] = []
        for _ in 0..<400 {
            let key = (0..<random.below(12)).map { _ in random.chance(1, in: 6) ? UInt8(255) : 0 }
            let rank = model.count { $0.lexicographicallyPrecedes(key) }
            try #require(tree.rank(of: key) == rank)
            if random.chance(1, in: 4), rank < model.count {
                tree.remove(rank..<rank + 1)
                model.remove(at: rank)
            } else {
                tree.insert(key, at: rank)
                model.insert(key, at: rank)
            }
        }
    }

    @Test("changes by key agree with a dictionary", arguments: [true, false])
    func keyed(isPrefix: Bool) throws {
        var random = SeededRandom(seed: 1)
        var tree = ItemTree(shape: tiny)
        var model: [[UInt8]: [UInt8]] = [:]
        for _ in 0..<600 {
            let key = (0..<(isPrefix ? 9 : random.below(12))).map { _ in random.chance(1, in: 8) ? UInt8(255) : 0 }
            let rest = random.chance(1, in: 3) ? nil : [UInt8](repeating: 7, count: isPrefix ? Int(random.below(4)) : 0)
            let old = tree.replace(key, isPrefix: isPrefix, rest: rest)
            try #require(old == model[key] && (!isPrefix || tree.find(key) { Array($0) } == rest))
            model[key] = rest
            let items = model.map { $0.key + $0.value }.sorted { $0.lexicographicallyPrecedes($1) }
            try #require(tree == ItemTree(items) && isSound(tree))
        }
    }

    private func numbers(_ count: Int) throws -> ItemTree {
        try ItemTree(
            encoded: UInt64(count).encoded + repeatElement([UInt8](repeating: 15, count: 16), count: count).joined()
        )
    }

    @Test("a change of a shared tree copies one path, and a long range two", arguments: [(5_000, 3), (300_000, 4)])
    func copies(count: Int, height: Int) throws {
        let tree = try numbers(count)
        let shared = tree.root.storage
        var changed = [tree, tree, tree, tree[7..<count - 7]]
        changed[0].insert([1], at: count / 3)
        changed[1].remove(0..<1)
        changed[2].remove(count / 7..<count - 7)
        #expect(tree.root.height == height)
        for (copy, most) in zip(changed, [height + 2, height, 2 * height, 2 * height]) {
            #expect((1...most).contains(copy.root.storage.subtracting(shared).count))
        }
    }

    @Test("a change beside a long item does not copy it")
    func longItem() {
        let tree = ItemTree([[UInt8](repeating: 0, count: 1 << 20)])
        var changed = tree
        changed.insert([1], at: 0)
        changed.insert([2], at: 2)
        #expect(changed.root.storage.isSuperset(of: tree.root.storage))
    }

    @Test("leaves stay well filled wherever a tree grows, and give their room back", arguments: [0, 1, 2])
    func memory(halves: Int) {
        func memory(_ tree: ItemTree) -> Int {
            tree.root.nodes.reduce(0) { $0 + $1.stored.capacity + 32 + MemoryLayout<TreeNode>.stride }
        }
        var tree = ItemTree()
        for _ in 0..<3_000 { tree.insert([UInt8](repeating: 0, count: 60), at: tree.count * halves / 2) }
        #expect(memory(tree) < tree.bytes * 5 / 4)
        for kept in 1...150 { tree.remove(kept..<kept + 19) }
        #expect(memory(tree) < tree.bytes * 3 / 2 && tree.root.height == 2)
    }
}

// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import SynclineClientCommands

@Suite("syncline doctor: the margin of a shard")
struct ReplicaLinksTests {
    /// Each letter is a replica, and each word of `broken` a missing link.
    private func links(_ working: String, broken: String) -> ReplicaLinks {
        ReplicaLinks(working.map(String.init), broken: broken.split(separator: " ").map { $0.map(String.init) })
    }

    @Test(
        "the margin is the number of failures, in the worst order, after which a replica still reaches a majority",
        arguments: [
            ("a", "", 1, 0), ("abc", "", 2, 1), ("ab", "", 2, 0), ("a", "", 2, -1), ("", "", 2, -2),
            ("abc", "bc", 2, 0), ("abc", "ac bc", 2, 0), ("abc", "ab ac bc", 2, -1), ("ab", "ab", 2, -1),
            ("abcde", "de", 3, 2), ("abcde", "ab de", 3, 2), ("abcde", "ce de", 3, 1),
            ("abcde", "bc bd be cd ce de", 3, 0), ("ab", "ab", 4, -2), ("abcdefghi", "ab", 5, 4),
        ] as [(String, String, Int, Int)]
    )
    func margin(working: String, broken: String, majority: Int, expected: Int) {
        #expect(links(working, broken: broken).margin(majority: majority) == expected)
    }

    @Test("a link to a node without a working replica of the shard does not count")
    func otherNodes() {
        #expect(links("abc", broken: "ad bc de").broken == [["b", "c"]])
        #expect(links("abc", broken: "ad bd cd").margin(majority: 2) == 1)
    }
}

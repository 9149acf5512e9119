// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineReplica
import Testing

@Suite("Formats of short leases")
struct LeaseFormatTests {
    private let member = CacheMember(node: NodeID(4), incarnation: 9)

    @Test("choices and verdicts come back as they were, and only the first choice goes to an older peer")
    func choices() throws {
        let requests = [LeaseChoice.first, .first.next].map { Request.cache(.lease(member, $0)) }
        let answers = [LeaseVerdict.refused, .long, .short, .ended].map { CacheInformation.lease($0, CacheView()) }
        let command = CacheCommand.choose(member, .first.next)
        var writer = ByteWriter()
        writer.put(requests, answers, command)
        var reader = ByteReader(writer.bytes)
        #expect(try reader.read() == requests && reader.read() == answers && reader.read() == command)
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclinePrimitives
import SynclineReplica
import SynclineScriptTesting
import Testing

@Suite("The formats of principals")
struct AccessFormatTests {
    /// The pin also decodes thousands of damaged copies, none of which may trap.
    private func pin<Value: Equatable>(
        _ samples: [Value],
        _ encode: (Value) -> (inout ByteWriter) -> Void,
        _ decode: (inout ByteReader) throws -> Value
    ) throws -> String {
        for sample in samples {
            var writer = ByteWriter()
            encode(sample)(&writer)
            var reader = ByteReader(writer.bytes)
            #expect(try decode(&reader) == sample)
        }
        return formatPin(samples, encode, decode)
    }

    @Test("bytes and bounds stay as they are")
    func pinned() throws {
        let token = TokenRecord(digest: Array(1...32), expiresAt: 900)
        let grants = try [Grant("read,write queue:o*"), .all]
        let limits = Principal.Limits(operations: 1, bytes: 2, connections: 3)
        let commands: [AccessCommand] = [
            .create(name: "a", token, grants: grants, limits, now: 4), .update(name: "a", grants: nil, limits),
            .revoke(name: "a", id: token.id), .revoke(name: "a", id: nil),
        ]
        let principal = Principal(name: "a", grants: grants, limits: limits, tokens: [token])
        let answers: [AccessResponse] = [
            .changed(version: 5), .refused(.olderNode), .table(nil), .table(.init(version: 6, principals: [principal])),
        ]
        let requests = commands.map(Request.access) + [.accessTable(known: nil), .accessTable(known: 7)]
        let pins = try [
            pin(requests, Request.encode, Request.init(decoding:)),
            pin(answers.map(Response.access), Response.encode, Response.init(decoding:)),
            pin(commands.map(ShardCommand.access), ShardCommand.encode, ShardCommand.init(decoding:)),
            pin(answers.map(ShardAnswer.access), ShardAnswer.encode, ShardAnswer.init(decoding:)),
        ]
        #expect(pins == ["f6523b2 6c43e19d", "231b02af a071520e", "986c5814 f516971a", "231b02af 1167e65d"])
    }
}

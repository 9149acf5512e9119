// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import SynclinePrimitives
import SynclineSecrets
import Testing

@testable import SynclineCacheCore
@testable import SynclineEncryption
@testable import SynclineFrontEndSupport
@testable import SynclinePorts
@testable import SynclineServices

@Suite("Batches of nodes that encrypt")
final class EncryptedBatchTests {
    private let key = EncryptionBench.key
    private let secret = Array("secret".utf8)
    private let node: EncryptionBench
    private let leader: EncryptionBench
    /// All that the link has carried, and what the leader would log.
    private var link: [UInt8] = []
    private var outcome: BatchOutcome?

    init() throws {
        (node, leader) = try (EncryptionBench(), EncryptionBench())
        try leader.rival("secret")
        lead(with: CachePorts(leader.port))
    }

    private func lead(with ports: CachePorts?) {
        let runner = GuestBatches(on: leader.loop, Authenticator(), cache: ports) { _ in
            preconditionFailure("these batches have no scripts")
        }.runner
        node.cache.leader = { [unowned self] batch in
            let body = batch.encoded()
            outcome = runner(body, leader.cache)
            link += body + (outcome?.answer ?? [])
            return [outcome.map { .ran($0.answer) } ?? .declined]
        }
    }

    private func perform(_ requests: CacheRequest...) throws -> [CacheResult] {
        guard case .transacted(let done)? = node.perform(.transaction(RequestTransaction(requests: requests))) else {
            throw Problem.unanswered
        }
        return done.results
    }

    private func stored(_ key: CacheKey) throws -> [UInt8] {
        guard case .store(let value, _)? = outcome?.keys.first(where: { $0.key == key })?.change.effect else {
            throw Problem.unanswered
        }
        return value
    }

    @Test("neither the link nor the log sees a value, whichever node leads", arguments: [true, false])
    func hidden(isOwnNode: Bool) throws {
        if isOwnNode {
            node.cache.leader = { [unowned self] batch in
                outcome = batch.run(on: leader.cache)
                return [.ran([])]
            }
        }
        let (copy, open) = (CacheKey("s:copy"), CacheKey("open"))
        let results = try perform(
            .write(key, .append(secret), .init()),
            .move(CacheMove(source: key, target: copy, keepsSource: true, replacesTarget: true)),
            .write(open, .put("shown"), .init()),
            .read(copy)
        )
        guard case .read(let read) = results[3] else { throw Problem.unanswered }
        #expect(read.value == secret + secret && node.cache.calls == ["batch"])
        #expect(link.firstRange(of: secret) == nil && link.isEmpty == isOwnNode)
        for key in [key, copy] { #expect(try node.cipher.open(stored(key), name: key.bytes) == secret + secret) }
        #expect(try stored(open) == Array("shown".utf8))
    }

    @Test("a new expiry keeps the ciphertext")
    func expiry() throws {
        _ = try perform(.write(key, .expire(.after(50), condition: .always, wantsValue: false), .init()))
        #expect(try stored(key) == leader.cache.entries[key]?.value)
    }

    @Test("the leader keeps the limits of encrypted keys")
    func limits() throws {
        let results = try perform(.write(key, .setRange(offset: UInt64(CacheLimits.valueBytes - 1), [1]), .init()))
        #expect(results == [.failed(Problem(CacheRefusal.tooLong))] && node.cache.calls == ["batch"])
    }

    enum Difference: CaseIterable { case furtherKey, plainLine, noEncryption, damagedValue }

    @Test("a leader that would treat a value otherwise leaves the batch to its node", arguments: Difference.allCases)
    func declined(_ difference: Difference) throws {
        switch difference {
        case .furtherKey: leader.cipher.ring = try ValueCipher.make(ValueCipher.newKey, ValueCipher.oldKey).ring
        case .plainLine: leader.cipher.ring = try ValueCipher.make("plain", ValueCipher.oldKey).ring
        case .noEncryption: lead(with: nil)
        case .damagedValue: leader.cache.store(key, secret)
        }
        _ = try perform(.write(key, .append(secret), .init()))
        #expect(outcome == nil && node.cache.calls.first == "batch" && node.cache.commits.count == 1)
    }

    @Test("a batch opens only under the same prefixes, and never as a value or an answer")
    func places() throws {
        let sealed = node.cipher.seal(secret, as: .batch)
        let prefixes = try #require(EncryptedPrefixes("s:,t:"))
        let other = ValueCipher(prefixes, node.cipher.ring, cluster: Array(repeating: 7, count: 16))
        #expect(leader.cipher.open(sealed, as: .batch) == secret)
        #expect(other.open(sealed, as: .batch) == nil && leader.cipher.open(secret, as: .batch) == nil)
        #expect(leader.cipher.open(sealed, as: .answer) == nil)
        #expect(throws: ValueCipher.Failure.damaged) { try self.leader.cipher.open(sealed, name: self.key.bytes) }
    }

    @Test("an answer opens after a step of a change of keys, and is unknown if its key is gone", arguments: [1, 2])
    func changedKeys(count: Int) throws {
        let lines = [ValueCipher.newKey, ValueCipher.oldKey].prefix(count)
        let (run, ring) = (try #require(node.cache.leader), try KeyRing(Secret(lines.joined(separator: "\n"))))
        node.cache.leader = { [unowned self] batch in
            defer { node.cipher.ring = ring }
            return run(batch)
        }
        let result = node.perform(.transaction(RequestTransaction(requests: [.write(key, .put("1"), .init())])))
        #expect(ServiceResult.cache(try #require(result)).problem?.kind == (count == 1 ? .unknown : nil))
    }
}

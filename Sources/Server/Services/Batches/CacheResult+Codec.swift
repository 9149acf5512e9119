// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePorts
import SynclinePrimitives
import SynclineScriptCore

/// The form in which a leader answers a batch of another node. The request table keeps it, so tags are never reused.
extension CacheResult {
    func encode(asAnswerInto writer: inout ByteWriter) {
        switch self {
        case .checkFailed(let key): writer.put(Byte(1), key)
        case .transacted(let done):
            writer.put(Byte(2), UInt64(done.results.count))
            for result in done.results { result.encode(into: &writer) }
            // All changed keys have one version.
            writer.put(done.versions.keys.sorted(), done.versions.first?.value, UInt64(done.shown.count))
            for shown in done.shown { writer.put(shown.key, shown.version) }
            writer.put(done.lookups.found, done.lookups.absent, done.calls, done.messages, done.hasWritten)
        default: invariantFailure("a batch has ended as no transaction does")
        }
    }

    init(_ reader: inout ByteReader, answering requests: [CacheRequest]) throws(DecodingError) {
        guard try reader.u8() == 2 else {
            self = try .checkFailed(reader.read())
            return
        }
        let results = try reader.list(limit: requests.count, "results", CacheResult.init(decoding:))
        var done = CacheTransacted(
            requests: results.count == requests.count ? requests : Array(requests[..<results.count]),
            results: results
        )
        let (changed, version): ([CacheKey], CacheVersion?) = try (reader.elements(), reader.read())
        for key in changed { done.versions[key] = version }
        done.shown = try reader.list(limit: reader.remaining, "keys") { reader throws(DecodingError) in
            try CacheTransacted.Shown(key: reader.read(), version: reader.read())
        }
        done.lookups.found = try reader.read()
        done.lookups.absent = try reader.read()
        done.calls = try reader.read()
        done.messages = try reader.elements()
        done.hasWritten = try reader.read()
        self = .transacted(done)
    }

    private func encode(into writer: inout ByteWriter) {
        switch self {
        case .written(.done, _): writer.u8(0)
        case .read(let read): writer.put(Byte(1), read.travelling)
        case .reads(let reads): writer.put(Byte(2), reads.map(\.travelling))
        case .written(let answer, let version): writer.put(Byte(3), answer, version)
        case .writes(let writes): writer.put(Byte(4), writes.map { CacheOutcome($0.answer, $0.version) })
        case .collected(let answers, let keys): writer.put(Byte(5), answers, keys)
        case .announced(let topic): writer.put(Byte(6), Blob(topic.name), topic.kind)
        case .scripted(let reply): writer.put(Byte(7), reply)
        case .count(let count): writer.put(Byte(8), count)
        case .failed(let problem): writer.put(Byte(9), problem)
        case .keys(let keys): writer.put(Byte(10), keys)
        case .page(let page): writer.put(Byte(11), page.keys, page.next)
        case .figures(let figures): writer.put(Byte(12), figures)
        default: invariantFailure("a request of a transaction has a result of another kind")
        }
    }

    private init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 0: self = .written(.done, version: .zero)
        case 1: self = try .read(CacheRead(reader.read(), .invalid))
        case 2: self = .reads((try reader.elements() as [LineData]).map { CacheRead($0, .invalid) })
        case 3: self = try .written(reader.read(), version: reader.read())
        case 4: self = .writes((try reader.elements() as [CacheOutcome]).map { CacheWritten($0.answer, $0.version) })
        case 5: self = try .collected(reader.elements(), keys: reader.elements())
        case 6: self = try .announced(Topic(reader.blob(), reader.read()))
        case 7: self = try .scripted(reader.read())
        case 8: self = try .count(reader.read())
        case 9: self = try .failed(reader.read())
        case 10: self = try .keys(reader.elements())
        case 11: self = try .page(CachePage(keys: reader.elements(), next: reader.read()))
        case 12: self = try .figures(reader.read())
        case let tag: throw .unknownTag(what: "result of a batch", value: UInt64(tag))
        }
    }
}

extension CacheRead {
    fileprivate var travelling: LineData {
        LineData(value: value, version: version, remaining: remaining, collection: collection?.line)
    }
}

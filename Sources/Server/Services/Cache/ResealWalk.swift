// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineEncryption
import SynclinePorts

/// What became of the encrypted values on one page of the cache's keys.
package struct ResealPage: Sendable, Equatable {
    package var next: UInt64 = 0
    package var checked = 0
    package var resealed = 0
    package var failed = 0
    /// Explanations of the first failures.
    package var problems: [String] = []
}

/// Re-encrypts one page of keys, with a window of them in flight.
final class ResealWalk {
    /// Each key in flight holds its value three times, and a value may have megabytes.
    private static let window = 16
    /// The factor of the database's number in a cursor, which is above all cursors of a scan.
    private static let databaseUnit: UInt64 = 1 << 53

    private let port: EncryptingCachePort
    private let completion: (CacheResult) -> Void
    private var keys: [CacheKey] = []
    private var page = ResealPage()
    /// A problem that ends the page early. Asking for the page again may help.
    private var obstacle: Problem?
    private var inFlight = 0
    private var isAdvancing = false

    init(_ port: EncryptingCachePort, _ completion: @escaping (CacheResult) -> Void) {
        self.port = port
        self.completion = completion
    }

    func begin(cursor: UInt64, count: Int) {
        // With the former keys nothing would need re-encrypting, and the operator would remove the key that is in use.
        if cursor == 0, port.isBehindFile {
            let reason = "this node has not taken the keys that are in its file"
            return completion(
                .failed(Problem(.invalid, "\(reason); wait for reload-ms, and see its log if that does not help"))
            )
        }
        let (number, place) = cursor.quotientAndRemainder(dividingBy: Self.databaseUnit)
        guard let database = CacheDatabase(number) else { return completion(.resealed(page)) }
        port.scan(cursor: place, count: count, in: database, only: nil) { [self] result in
            switch result {
            case .failure(let failure): obstacle = Problem(failure)
            case .success(let found):
                keys = found.keys.filter(port.covers)
                let next = found.next == 0 ? (number + 1) % UInt64(CacheDatabase.count) : number
                page = ResealPage(next: next * Self.databaseUnit + found.next, checked: keys.count)
            }
            advance()
        }
    }

    private func advance() {
        guard !isAdvancing else { return }
        isAdvancing = true
        while obstacle == nil, inFlight < Self.window, let key = keys.popLast() {
            inFlight += 1
            port.reseal(key) { self.answered(key, $0) }
        }
        isAdvancing = false
        guard inFlight == 0 else { return }
        guard let obstacle else { return completion(.resealed(page)) }
        guard page.resealed > 0, obstacle.kind != .unknown else { return completion(.failed(obstacle)) }
        completion(.failed(Problem(.partlyDone, "some values were resealed before one failed (\(obstacle.line))")))
    }

    private func answered(_ key: CacheKey, _ result: CacheWriteResult) {
        switch result {
        case .failed(.keyMissing(let reason)), .failed(.badSeal(let reason)): fail(reason)
        case .answered(.refused(.tooLong), _): fail("the value of \(KeyList.text([key])) is too long to be sealed")
        case .answered(.refused(.wrongType), _): fail("\(KeyList.text([key])) has a collection, which cannot be sealed")
        case .answered(.refused(let refusal), _): obstacle = obstacle ?? Problem(refusal)
        case .failed(let failure): if obstacle?.kind != .unknown { obstacle = Problem(failure) }
        case .answered(let answer, _): if answer == .done { page.resealed += 1 }
        }
        inFlight -= 1
        advance()
    }

    private func fail(_ reason: String) {
        page.failed += 1
        if page.problems.count < KeyList.maxKeys { page.problems.append(reason) }
    }
}

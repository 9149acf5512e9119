// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineCommandSupport

/// An error that a server has answered, or a reason not to copy a key. The other keys are still copied.
struct ImportRefusal: Error {
    let reason: String

    var code: Substring { reason.prefix { $0 != " " } }
    var isPassing: Bool { ["BUSY", "UNAVAILABLE", "UNKNOWN", "LOADING"].contains(code) }
    /// Whether it is the last word on this request, and says nothing of others.
    var isOfRequest: Bool { !isPassing && !["NOAUTH", "WRONGPASS"].contains(code) }
}

/// A reason why the source cannot be trusted to show all its keys, which ends the import.
struct UnfitSource: Error {
    let reason: String

    static let changed = UnfitSource(
        reason: "the Redis has restarted, failed over or moved slots meanwhile; run this command again"
    )
}

extension Failure {
    /// Adds the failures of a command that copies keys.
    static func reportingCopy(_ body: () async throws -> Void) async throws {
        try await reporting {
            do {
                try await body()
            } catch let failure as RedisPipeline.Failure {
                throw ExitStatus.unreachable.reporting("\(failure.message); run this command again")
            } catch let refusal as ImportRefusal {
                let isDenial = ["NOAUTH", "WRONGPASS", "NOPERM"].contains(refusal.code)
                throw (isDenial ? ExitStatus.notAllowed : .failure).reporting(refusal.reason)
            } catch let unfit as UnfitSource {
                throw ExitStatus.failure.reporting(unfit.reason)
            }
        }
    }
}

/// Returns nil if a server refuses the request, as hosted ones and restricted users do with many.
func unlessRefused<Value>(_ request: () async throws -> Value?) async throws -> Value? {
    do {
        return try await request()
    } catch let refusal as ImportRefusal where refusal.isOfRequest {
        return nil
    }
}

// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
package import SynclineClient
import SynclineStorage

/// The statuses this tool exits with. `syncline lock` also exits with its command's own; so the statuses of the tool
/// itself are numbers that commands seldom use.
package enum ExitStatus: Int32, Error, CaseIterable {
    case success = 0
    case failure = 1
    /// EX_USAGE of sysexits.h.
    case usage = 64
    /// EX_NOPERM of sysexits.h.
    case notAllowed = 77
    case notAcquired = 121
    case lost = 122
    case unreachable = 123
    case noMessage = 124
    case noKey = 125
    /// Shells use these two in the same way.
    case cannotExecute = 126
    case commandNotFound = 127

    package var meaning: String {
        switch self {
        case .success: "The command succeeded."
        case .failure: "The command failed, and the message says why."
        case .usage: "The command line is invalid."
        case .notAllowed: "The token is missing or wrong, or it does not allow the request."
        case .notAcquired: "lock: The wait for the lock timed out, or was ended by a deadlock."
        case .lost: "lock: The lock was lost, so the running command was stopped."
        case .noMessage: "queue receive: No message arrived in time."
        case .noKey: "cache: The key does not exist, or the condition did not hold."
        case .unreachable: "No node answers, TLS fails, or the cluster has no leader."
        case .cannotExecute: "lock, queue consume: The command cannot be executed."
        case .commandNotFound: "lock, queue consume: The command was not found."
        }
    }

    /// Prints an error message and returns this status for the caller to throw.
    package func reporting(_ message: String) -> ExitStatus {
        Console.error(message)
        return self
    }

    /// For `syncline --help`.
    package static var discussion: String {
        let rows = allCases.map {
            "  \($0.rawValue)\($0.rawValue < 10 ? "  " : $0.rawValue < 100 ? " " : "")  \($0.meaning)"
        }
        return "EXIT STATUS:\n" + rows.joined(separator: "\n")
            + "\n  Otherwise syncline lock exits with its command's status, or with 128 + n if signal n ended it."
    }
}

/// Turns failures into a message with a next step, and an exit status.
package enum Failure {
    package static func reporting(_ body: () async throws -> Void) async throws {
        do {
            try await body()
        } catch let error as SynclineError {
            throw status(error).reporting(text(error))
        } catch let error as HTTPError {
            Console.error("\(error.message)\n  → \(error.remedy)")
            throw error.isUnreachable ? ExitStatus.unreachable : error.isDenial ? .notAllowed : .failure
        } catch let error as FileFailure {
            throw ExitStatus.failure.reporting(
                "\(error)\n  → check the file or pipe, its permissions and the free space"
            )
        } catch let error where error is InputError || error is BackupError || error is StorageError {
            throw ExitStatus.failure.reporting("\(error)")
        }
    }

    static func status(_ error: SynclineError) -> ExitStatus {
        switch error.code {
        case .notAcquired, .deadlock: .notAcquired
        case .sessionLost, .noSession, .sessionEnded: .lost
        case .unreachable, .unavailable, .timeout, .loading, .tlsFailed: .unreachable
        case _ where error.isDenial: .notAllowed
        case .invalid: .usage
        default: .failure
        }
    }

    package static func text(_ error: SynclineError) -> String {
        var text = error.message.visible
        switch error.outcome {
        // The message itself tells the parts apart.
        case .unknown where error.code == .partlyDone: break
        case .unknown: text += "\n  it is unknown whether the request was carried out"
        case .done: text += "\n  the request was still carried out"
        case .notDone: break
        }
        if let remedy = remedy(error) { text += "\n  → \(remedy)" }
        return text
    }

    static func remedy(_ error: SynclineError) -> String? {
        switch error.code {
        case .unreachable:
            "name nodes with --endpoint HOST:PORT or SYNCLINE_ENDPOINTS, or start a node with: syncline dev"
        case .tlsFailed:
            "use --tls-ca FILE and a host that the certificate lists, or SYNCLINE_TLS=off for nodes without TLS"
        case .unauthenticated, .wrongToken: "give a valid token with --auth-token-file FILE or SYNCLINE_AUTH_TOKEN"
        case .forbidden: "use another token, or have the grant added with: syncline token update"
        case .notServed: "add a node that serves it to --endpoint or SYNCLINE_ENDPOINTS"
        case .noDatabase: "use a database from 0 to 15"
        case .keyMissing: "give every node the same cache-keys and cache-sealed"
        case .badSeal: "set the value again or delete it, and check that all nodes have the same cache-sealed"
        case .unavailable, .timeout, .loading: "a majority of the nodes must be up; check with: syncline cluster status"
        case .notAcquired: "wait longer with --wait 5m, or see who has it with: syncline locks show NAME"
        case .deadlock: "release the session's locks and start again; take locks in a fixed order, or all at once"
        case .busy, .limit: "try again later, or raise the limit the message names (syncline config docs)"
        case .noQueue: "create it with: syncline queue declare NAME, or list the queues with: syncline queue list"
        case .exists: "see its settings with: syncline queue stats NAME; change them with: syncline queue update NAME"
        case .full: "wait for consumers to catch up, or raise the limit with: syncline queue update NAME --max-length N"
        case .paused: "resume publishing with: syncline queue resume NAME publish"
        case .tooLarge: "store the data elsewhere and publish its location, or raise max-message-bytes"
        case .stale: "a message whose delivery has ended is redelivered automatically; a longer --lease gives more time"
        case .outOfMemory:
            "remove keys, let them expire (--ttl), or raise the nodes' cache-store-bytes or set cache-store-policy"
        case .partlyDone: "the completed part is kept; run the command again to do the rest"
        case .memoryDown: "try again when the cache's backing store is up"
        case .fenced: "acquire the lock again and use the new token"
        case .sessionLost, .noSession: "its locks may belong to others now; start again with a new session"
        default: nil
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

package enum BackingStoreError: Error, Sendable, Equatable {
    /// The server is not connected, is late or cannot serve now. Whether a write was done is not known; doing
    /// it again is harmless.
    case down(reason: String)
    /// Too much is under way; nothing was done.
    case busy(reason: String)
    /// A later home has raised the fence; nothing was done.
    case fenced(by: UInt64)
    /// The fence of this epoch is not there: the backing store lost its data. Nothing was done; raise the fence anew.
    case lost
    case outOfMemory
    /// The server is a replica. The connection is given up: the address may lead to the master by now.
    case readOnly
    case loading
    /// MISCONF: the server cannot save and is set to refuse writes then.
    case misconfigured
    /// Any other refusal, or an answer of an unexpected form.
    case refused(text: String)
    /// The key or value is longer than `CacheLimits` allows.
    case tooLarge

    package static let stopped = BackingStoreError.down(reason: "the node is shutting down")

    /// - Parameter reply: the text of an error reply, its code first.
    package init(reply whole: String) {
        // The text reaches the node's log. Redis may quote a key, and the value behind it.
        let reply = whole.firstRange(of: "syncline:").map { whole[..<$0.lowerBound] + "(hidden)" } ?? whole
        if let known = Self.known(code: reply.prefix { $0 != " " }, reply) {
            self = known
            return
        }
        // Before version 7 an error inside a script came wrapped in a text about the script.
        let inner = reply.split(separator: " ").first { $0.first == "-" && $0.dropFirst().allSatisfy(\.isUppercase) }
        self = inner.flatMap { Self.known(code: $0.dropFirst(), reply) } ?? .refused(text: reply)
    }

    private static func known(code: Substring, _ reply: String) -> BackingStoreError? {
        switch code {
        case "OOM": .outOfMemory
        // Only a replica answers these, or a server that has just become one.
        case "READONLY", "MASTERDOWN", "UNBLOCKED": .readOnly
        case "LOADING": .loading
        case "MISCONF": .misconfigured
        case "BUSY", "CLUSTERDOWN", "TRYAGAIN", "NOREPLICAS": .down(reason: reply)
        default: nil
        }
    }
}

extension BackingStoreError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .down(let reason), .busy(let reason): reason
        case .fenced(let epoch): "epoch \(epoch) has taken over"
        case .lost: "the backing store has lost its data"
        case .outOfMemory: "the backing store is full (OOM)"
        case .readOnly: "the backing store is a read-only replica (READONLY)"
        case .loading: "the backing store is loading its data (LOADING)"
        case .misconfigured: "the backing store cannot save its data and refuses writes (MISCONF)"
        case .refused(let text): text
        case .tooLarge: "the key or value is too long"
        }
    }
}

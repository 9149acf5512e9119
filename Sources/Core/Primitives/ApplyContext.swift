// SPDX-License-Identifier: Apache-2.0

/// Where in the log a command stands.
package struct ApplyContext: Sendable {
    /// The index becomes the fencing token of every grant that the command causes, and the high part of the id of
    /// every message that it publishes.
    package var index: LogIndex
    package var term: Term
    /// The leader's stamp in milliseconds of cluster time: the only time apply sees. Never falls.
    package var stamp: UInt64
    package var request: RequestID

    package init(index: LogIndex, term: Term, stamp: UInt64, request: RequestID) {
        self.index = index
        self.term = term
        self.stamp = stamp
        self.request = request
    }
}

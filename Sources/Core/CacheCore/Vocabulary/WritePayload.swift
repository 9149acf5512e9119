// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// What a write does to its key. One object goes from the caller over the home into the log: a write is handed on a
/// dozen times, and to copy all of this each time would cost more than to carry it out.
package final class WritePayload: Sendable {
    /// What is carried out before the operation, in this order, in the same entry of the log: writes of one node that
    /// waited for the same line.
    package let earlier: [CacheOperation]
    package let operation: CacheOperation
    /// What the line's owner had written without the log, which the operations are to work on.
    package let data: LineData?
    /// A lock's fencing token: refused if the key has seen a higher one. Zero: none.
    package let token: UInt64
    /// The events of the commands that the operations sum up, if they change the key. They need feature level 8.
    package let events: [ChangeCauses]
    /// It goes with a token from feature level 8 on.
    package let witness: FenceWitness?

    package init(
        earlier: [CacheOperation] = [],
        _ operation: CacheOperation,
        data: LineData? = nil,
        token: UInt64 = 0,
        events: [ChangeCauses] = [],
        witness: FenceWitness? = nil
    ) {
        self.witness = witness
        self.events = events
        self.earlier = earlier
        self.operation = operation
        self.data = data
        self.token = token
    }

    func with(_ data: LineData?) -> WritePayload {
        data == self.data
            ? self
            : WritePayload(earlier: earlier, operation, data: data, token: token, events: events, witness: witness)
    }

    /// Of the first operation: a plain SET in front decides what those behind it meet.
    package var needsCurrent: Bool { (earlier.first ?? operation).needsCurrent }
}

extension WritePayload: Equatable {
    package static func == (left: WritePayload, right: WritePayload) -> Bool {
        left === right
            || left.operation == right.operation && left.earlier == right.earlier && left.data == right.data
                && left.token == right.token && left.events == right.events && left.witness == right.witness
    }
}

extension WritePayload {
    /// Whether it has more than the form of 0.14.0 can say. That part follows under another tag.
    var isExtended: Bool { !events.isEmpty || witness != nil }

    func encodeExtension(into writer: inout ByteWriter) { writer.put(events, witness) }

    func extended(from reader: inout ByteReader) throws(DecodingError) -> WritePayload {
        try WritePayload(
            earlier: earlier,
            operation,
            data: data,
            token: token,
            events: reader.events(),
            witness: reader.read()
        )
    }
}

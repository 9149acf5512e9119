// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import SynclinePrimitives
import SynclineQueueCore

@testable import SynclineServices

/// A queue service over state machines of its own.
struct QueueBench {
    let loop = EmbeddedEventLoop()
    let port: QueuePort
    let service: QueueService

    init() {
        port = QueuePort(eventLoop: loop)
        service = QueueService(port: port)
    }

    /// The answer to an operation that is answered at once.
    func perform(_ operation: QueueOperation, by other: QueueService? = nil) -> QueueResult? {
        var result: QueueResult?
        (other ?? service).perform(operation, timeout: nil) { result = $0 }
        return result
    }

    func declare(_ name: Name, lanes: UInt64, deadLetter: Name = "") {
        var settings = QueueSettings()
        settings.lanes = lanes
        settings.deadLetter = deadLetter
        _ = perform(.declare(name, settings))
    }

    @discardableResult
    func publish(_ queue: Name, _ bodies: String..., keys: [Name] = []) -> QueueResult? {
        let messages = bodies.enumerated().map { position, body in
            PublishMessage(body: Array(body.utf8), key: position < keys.count ? keys[position] : "")
        }
        return perform(.publish(Publish(queue: queue, messages: messages)))
    }

    func settle(_ queue: Name, _ receipts: [Receipt], _ settlement: Settlement = .ack) -> [SettleOutcome] {
        let result = perform(.settle(Settle(queue: queue, receipts: receipts, settlement: settlement)))
        return if case .settled(let outcomes) = result { outcomes } else { [] }
    }
}

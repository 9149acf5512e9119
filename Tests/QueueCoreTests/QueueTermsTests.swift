// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import Testing

@Suite("Batches and the rules of SQS")
struct QueueTermsTests {
    @Test func aMessageThatWasDelayedBeforeTheUpgradeIsNotOvertaken() {
        var world = QueueWorld()
        world.checksSnapshots = false
        world.state.rules = .release7
        let first = world.publish("q.fifo") { message in
            message.key = "k"
            message.schedule = .after(milliseconds: 100)
        }
        world.raise(to: .release13)
        world.publish("q.fifo") { $0.key = "k" }
        #expect(world.receive("q.fifo").isEmpty)
        world.advance(100)
        #expect(world.receive("q.fifo").map(\.id) == first)
    }

    @Test func aPurgeFreesIDsBeforeAndAfterItsSweep() {
        var limits = QueueLimits()
        limits.workPerCommand = 1
        var world = QueueWorld(limits: limits)
        func publish(_ id: Name) -> [MessageID] { world.publish("q") { $0.dedup = id } }
        let old = publish("a") + publish("b") + publish("c")
        world.apply(.purge("q"))
        #expect(world.state.messageCount == 2)
        let early = publish("c")
        world.advance(1)
        #expect(world.state.messageCount == 1 && early != [old[2]] && publish("c") == early)
        #expect(publish("a") != [old[0]] && publish("b") != [old[1]])
    }

    @Test func aTenantPaysForAllOfABatch() {
        var world = QueueWorld()
        for number in 0..<10 {
            world.publish("q", 10) { message in
                message.tenant = "batches"
                message.key = Name("\(number)")
            }
        }
        world.publish("q", 100) { $0.tenant = "singles" }
        let deliveries = world.receive("q", 100) { $0.terms = ReceiveTerms(perKey: 10) }
        #expect(deliveries.count == 100 && deliveries.count { $0.key == "" } >= 30)
    }

    @Test func aSpentMessageIsDeliveredAgainWhileTooManyLettersWait() {
        var limits = QueueLimits()
        limits.deadPerQueue = 1
        var world = QueueWorld(limits: limits)
        world.declare("q") { settings in
            settings.maxAttempts = 1
            settings.deadLetter = "elsewhere"
        }
        let ids = world.publish("q", 2)
        world.nack("q", world.receive("q", 2) { $0.terms = .sqs(attempt: "") })
        #expect(world.receive("q", 2) { $0.terms = .sqs(attempt: "") }.map(\.id) == [ids[1]])
        #expect(world.view("q")?.depth.dead == 1)
    }

    @Test(arguments: [RuleSet.release7, .release13]) func aResumeEndsTheReceivesThatItsConsumerHasAbandoned(
        rules: RuleSet
    ) {
        var world = QueueWorld()
        world.checksSnapshots = false
        world.state.rules = rules
        world.declare("q") { _ in }
        world.open("c")
        _ = world.receive("q") { receive in
            receive.consumer = "c"
            receive.waitMilliseconds = 20_000
        }
        world.apply(.resumeConsumer("c", []))
        world.publish("q")
        #expect(world.view("q")?.depth.ready == (rules == .release13 ? 1 : 0))
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import Testing

@Suite("What a queue is declared to be")
struct QueueDeclarationTests {
    private func isExists(_ response: QueueResponse?) -> Bool {
        if case .refused(.exists) = response { true } else { false }
    }

    @Test("a queue that a publish made takes its first declaration, and no other after that")
    func published() {
        var world = QueueWorld()
        world.publish("q", 3)
        world.restart()
        #expect(world.declare("q") { $0.maxLength = 3 } == .declared(created: false))
        #expect(world.view("q")?.settings.maxLength == 3 && world.view("q")?.depth.ready == 3)
        #expect(world.publish("q").isEmpty)
        #expect(isExists(world.declare("q") { $0.maxLength = 4 }))
        #expect(world.declare("q") { $0.maxLength = 3 } == .declared(created: false))
    }

    @Test("so does one that was made for dead letters, and it is there as soon as it is named")
    func deadLetters() {
        var world = QueueWorld()
        world.declare("q") { $0.deadLetter = "{q}.dead" }
        #expect(world.view("{q}.dead") != nil)
        world.answer(.purge("{q}.dead"))
        #expect(world.declare("{q}.dead") { $0.maxLength = 5 } == .declared(created: false))
        #expect(isExists(world.declare("{q}.dead") { _ in }))
        world.declare("p") { _ in }
        var settings = QueueSettings()
        settings.deadLetter = "{p}.dead"
        settings.lanes = 2
        #expect(world.answer(.update("p", settings)) == .updated)
        settings = QueueSettings()
        settings.lanes = 3
        // Lanes are raised with those of its queue: that is no declaration.
        #expect(world.answer(.update("{p}.dead", settings)) == .updated)
        #expect(isExists(world.declare("{p}.dead") { $0.maxLength = 5 }))
        #expect(
            world.declare("{p}.dead") {
                $0.maxLength = 5; $0.lanes = 3
            } == .declared(created: false)
        )
    }

    @Test("what was made while the first rules stood takes a declaration too")
    func raisedRules() {
        var world = QueueWorld()
        world.state.rules = .firstRelease
        world.publish("q")
        world.declare("p") { $0.maxLength = 3 }
        world.raise(to: .newest)
        #expect(world.declare("q") { $0.maxLength = 4 } == .declared(created: false))
        #expect(isExists(world.declare("p") { $0.maxLength = 4 }))
    }

    @Test("a declaration with defaults is one, and so is an update")
    func plain() {
        var world = QueueWorld()
        world.publish("q")
        #expect(world.declare("q") { _ in } == .declared(created: false))
        #expect(isExists(world.declare("q") { $0.maxLength = 4 }))
        world.publish("p")
        var settings = QueueSettings()
        settings.maxLength = 7
        world.answer(.update("p", settings))
        #expect(isExists(world.declare("p") { $0.maxLength = 4 }))
    }

    @Test("by the first rules a queue is what its publish made it")
    func firstRules() {
        var world = QueueWorld()
        world.state.rules = .firstRelease
        world.publish("q")
        #expect(isExists(world.declare("q") { $0.maxLength = 3 }))
        world.declare("p") { $0.deadLetter = "{p}.dead" }
        #expect(world.view("{p}.dead") == nil)
    }
}

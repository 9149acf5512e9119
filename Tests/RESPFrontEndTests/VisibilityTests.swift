// SPDX-License-Identifier: Apache-2.0
import NIOEmbedded
import SynclineAccessCore
import SynclineLockCore
import SynclinePrimitives
import SynclineReplica
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclinePorts
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

@Suite("What belongs to a principal, and what it sees")
struct VisibilityTests {
    private func world() throws -> CacheWorld {
        let grants = [
            "read,write cache:a*", "read,write lock:default/a*", "write lock:default/w", "read,write queue:m*",
        ]
        return try CacheWorld(
            principals: Principal("ada", grants),
            Principal("bob", grants),
            Principal("root", ["all"])
        )
    }

    @Test("a session and its owner get the principal's name, unless the session is from before tokens")
    func opening() throws {
        let talk = try world().talk(as: "ada")
        let old = SessionView(id: SessionID("old"), label: "", owner: "", ttlMilliseconds: 1, lockDelayMilliseconds: 0)
        talk.world.port.answer = {
            if case .lockQuery(.session(let id), _) = $0 {
                .lock(.session(id == old.id ? old : nil))
            } else {
                .lock(.noted)
            }
        }
        try talk.say(
            "SESSION.OPEN ID s OWNER o|SESSION.OPEN ID s~ada|SESSION.OPEN ID s~bob OWNER o~bob|SESSION.OPEN ID old"
        )
        let opened = talk.world.port.requests.filter(\.isMutation).map {
            if case .lock(.openSession(let open)) = $0 { "\(open.id) \(open.owner)" } else { "" }
        }
        #expect(opened == ["s~ada o~ada", "s~ada ", "s~bob~ada o~bob~ada", "old "])
    }

    @Test("a session from before tokens lives on, and its wait is the one that is cancelled")
    func withoutOwner() throws {
        let talk = try world().talk(as: "ada")
        try talk.say("LOCK.ACQUIRE a SESSION s WAIT FOREVER")
        talk.world.port.complete(0, .lock(.refused(.noSession(SessionID("s~ada")))))
        let sessions = talk.world.port.requests.map {
            if case .lock(.acquire(let asked)) = $0 { "\(asked.session)" } else { "" }
        }
        try talk.close()
        #expect(sessions == ["s~ada", "s"] && talk.world.port.cancelled == [RequestHandle(1)])
    }

    @Test("a consumer belongs to its principal")
    func consumers() throws {
        let world = try world()
        let port = QueuePort(eventLoop: world.loop)
        let (ada, bob) = try (world.talk(as: "ada", port: port), world.talk(as: "bob", port: port))
        #expect(try ada.say("QUEUE.PUBLISH m body|QUEUE.CONSUMER OPEN m c").hasSuffix("/c~ada/"))
        #expect(try bob.say("QUEUE.CONSUMER CLOSE m c").hasPrefix("-NOCONSUMER"))
        for command in [
            "CONSUMER CLOSE m", "CONSUMER RENEW m", "CONSUMER RESUME m", "RECEIVE m CONSUMER", "SUBSCRIBE m CONSUMER",
        ] {
            #expect(try bob.say("QUEUE.\(command) c~ada").contains("NOPERM"), "\(command)")
        }
        #expect(try ada.say("QUEUE.RECEIVE m CONSUMER c").contains("body"))
        #expect(try world.talk(as: "root", port: port).say("QUEUE.CONSUMER CLOSE m c~ada") == ":1/")
    }

    @Test("lists of keys and queues, and their cursors, name only what may be read")
    func lists() throws {
        let world = try world()
        let port = QueuePort(eventLoop: world.loop)
        let (ada, root) = try (world.talk(as: "ada", port: port), world.talk(as: "root", port: port))
        try root.say("MSET a 1 hidden 1")
        #expect(try ada.say("KEYS *|SCAN 0") == "*1/$1/a/*2/$1/0/*1/$1/a/")
        for name in (0..<60).flatMap({ ["hidden\($0)", "zhidden\($0)"] }) + ["m1", "m2"] {
            try root.say("QUEUE.DECLARE \(name)")
        }
        for options in ["COUNT 1", "COUNT 2", "COUNT 3", "COUNT 1 AFTER m1", "COUNT 2 AFTER m1", "COUNT 1 AFTER m2"] {
            let page = try ada.say("QUEUE.LIST \(options)")
            #expect(
                !page.contains("hidden") && (page.contains("/m1/") || page.contains("/m2/")) != options.hasSuffix("m2")
            )
        }
    }

    @Test("answers and events about locks name only what may be read")
    func locks() throws {
        let talk = try world().talk(as: "ada")
        func say(_ command: String, _ answer: LockResponse) throws -> String {
            talk.world.port.answer = { _ in .lock(answer) }
            return try talk.say(command)
        }
        let names: [Name] = ["a1", "secret"]
        let list = LockResponse.list(names.map { ObjectView(namespace: "default", name: $0, kind: .lock) }, cursor: 0)
        let cycle = names.map {
            CycleEdge(session: SessionID("s"), label: $0.text, name: $0, mode: .shared, request: .internal)
        }
        let sessions = ["s~ada", "secret~bob"].map {
            SessionView(
                id: SessionID($0),
                label: "",
                owner: "",
                ttlMilliseconds: 1,
                lockDelayMilliseconds: 0,
                held: names,
                waiting: names
            )
        }
        var texts = try [
            say("LOCK.LIST", list), say("SESSION.LIST", .sessions(sessions, cursor: 0)),
            say("SESSION.INFO s", .session(sessions[0])), say("LOCK.ACQUIRE a1 SESSION s", .refused(.deadlock(cycle))),
        ]
        try talk.say("LOCK.WATCH a1")
        talk.world.port.tell(.broken(namespace: "default", name: "secret", reason: ""))
        talk.world.port.tell(.sessionOpened(SessionID("secret~bob")))
        talk.world.port.tell(.deadlock(namespace: "default", cycle: cycle, victim: .internal))
        texts.append(try talk.heard())
        for text in texts { #expect(text.contains("a1") && !text.contains("secret"), "\(text)") }

        #expect(try say("LOCK.LIST PREFIX sec", list).hasSuffix("*0/"))
        #expect(
            talk.world.port.requests.last == talk.world.port.requests.first,
            "The cursor must not depend on the prefix."
        )

        let login = try talk.world.services.authenticator.login(Array("ada-1".utf8), as: nil)
        let held = LockResponse.notAcquired(holders: [
            HolderView(session: SessionID("s"), label: "", mode: .shared, token: 1, count: 1)
        ])
        #expect(login.shown(held, to: [.lock(.write, "default", "a1")]) == held)
        #expect(login.shown(held, to: [.lock(.write, "default", "w")]) == .notAcquired(holders: []))
    }

    @Test("a publisher cannot raise a queue's lanes by making it a dead-letter queue")
    func deadLetters() throws {
        let talk = try CacheWorld(principals: Principal("ada", ["admin queue:m*", "write queue:o"])).talk(as: "ada")
        for verb in ["DECLARE", "UPDATE"] {
            #expect(try talk.say("QUEUE.\(verb) m{o} LANES 8 DEADLETTER o").contains("'admin queue:o'"))
        }
    }

    @Test("no change of a pipeline overtakes a second attempt")
    func order() throws {
        let talk = try world().talk(as: "ada")
        try talk.say("SESSION.CLOSE old|LOCK.ACQUIRE a SESSION new~ada")
        talk.world.port.complete(0, .lock(.refused(.noSession(SessionID("old~ada")))))
        #expect(talk.world.port.requests == ["old~ada", "old"].map { .lock(.closeSession(SessionID($0))) })
    }
}

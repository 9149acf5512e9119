// SPDX-License-Identifier: Apache-2.0
import Foundation
import Glibc
import Synchronization
import Testing

/// A real `redis-server` runs on a port and in a folder of its own for as long as this object lives.
package final class RedisProcess: Sendable {
    private struct PortTaken: Error {}

    package static let readyText = "Ready to accept connections"

    package let port: Int
    package let folder: TemporaryDirectory
    private let program: String
    private let options: [String]
    private let child = Mutex<ChildProcess?>(nil)

    private init(program: String, options: [String]) throws {
        self.program = program
        port = try FreePorts.take(1)[0]
        folder = try TemporaryDirectory()
        self.options = options
    }

    /// The options are those of the command line of `redis-server`.
    package static func start(program: String = "redis-server", options: [String] = []) throws -> RedisProcess {
        try needTools()
        for _ in 0..<20 {
            let server = try RedisProcess(program: program, options: options)
            do { try server.launch(options: []) } catch is PortTaken { continue }
            return server
        }
        throw TestFailure("there is no free port for redis-server")
    }

    package static func start(_ options: String...) async throws -> RedisProcess { try await start(options) }

    package static func start(_ options: [String]) async throws -> RedisProcess {
        try needTools()
        return try await onThread { try start(options: options) }
    }

    /// Starts a current Redis, whose answers count as right. The machine's own may have old mistakes.
    package static func control(isValkey: Bool = false) throws -> RedisProcess {
        let root = (0..<4).reduce(URL(fileURLWithPath: #filePath)) { url, _ in url.deletingLastPathComponent() }
        let program =
            root.path + "/.build-tools/" + (isValkey ? "valkey-9/bin/valkey-server" : "redis-8/bin/redis-server")
        guard FileManager.default.isExecutableFile(atPath: program) else {
            try Test.cancel("The test needs Redis 8 or Valkey 9, which `make test` installs.")
        }
        return try start(program: program)
    }

    private static func needTools() throws { try Tools.need("redis-server", "setpriv") }

    package var url: String { "redis://127.0.0.1:\(port)" }

    package var log: String { child.withLock { $0?.output } ?? "" }

    /// Starts the process, also after `kill`, and waits until it logs `ready`. `extra` holds for this start only.
    package func launch(options extra: [String] = [], ready: String = readyText) throws {
        let fixed = [
            program, "--bind", "127.0.0.1", "--port", "\(port)", "--dir", folder.path, "--daemonize", "no",
            "--save", "", "--repl-diskless-sync-delay", "0",
        ]
        let process = try Self.spawn(fixed + options + extra, log: folder.path + "/log")
        child.withLock { $0 = process }
        try eventually("redis-server is ready", every: .milliseconds(2)) { !process.isRunning || log.contains(ready) }
        guard !process.isRunning else { return }
        if log.contains("Address already in use") { throw PortTaken() }
        throw TestFailure("redis-server did not start:\n\(log)")
    }

    package func launch(_ extra: String..., ready: String = readyText) async throws {
        try await onThread { try self.launch(options: extra, ready: ready) }
    }

    /// Sends SIGKILL and returns when the process is dead.
    package func kill() {
        child.withLock { child in
            child?.signal(SIGKILL)
            _ = try? child?.wait()
        }
    }

    package func pause() { child.withLock { $0?.signal(SIGSTOP) } }

    package func resume() { child.withLock { $0?.signal(SIGCONT) } }

    deinit { kill() }

    /// The server dies with the tests, however they end. Linux ties that signal to the thread that started the child,
    /// so the child gets a thread that outlives it.
    private static func spawn(_ command: [String], log: String) throws -> ChildProcess {
        unlink(log)
        let started = Mutex<Result<ChildProcess, any Error>?>(nil)
        Thread.detachNewThread {
            let result = Result { try ChildProcess(["setpriv", "--pdeathsig", "KILL"] + command, outputPath: log) }
            started.withLock { $0 = result }
            guard let pid = try? result.get().pid else { return }
            var info = siginfo_t()
            while waitid(P_PID, id_t(pid), &info, WEXITED | WNOWAIT) != 0, errno == EINTR {}
        }
        return try eventually("redis-server is started", every: .milliseconds(1)) { started.withLock { $0 } }.get()
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineSecrets

@testable import SynclinePorts
@testable import SynclineServices

extension Principal {
    /// Its tokens are its name followed by `-1` and by `-2`.
    init(_ name: String, _ grants: [String], limits: Limits = Limits()) throws {
        let tokens = ["-1", "-2"].map { TokenRecord(digest: Cryptography.sha256(Array((name + $0).utf8))) }
        self.init(name: name, grants: try grants.map { try Grant($0) }, limits: limits, tokens: tokens)
    }
}

extension Authenticator {
    @discardableResult
    func knowing(_ principals: [Principal]) -> Authenticator {
        adopt(AccessTable(version: (version ?? 0) + 1, principals: principals))
        return self
    }
}

extension CacheWorld {
    convenience init(principals first: Principal, _ others: Principal...) {
        self.init(authenticator: Authenticator(mode: .required).knowing([first] + others))
    }

    func talk(as principal: String, port: (any RequestPort)? = nil) throws -> CacheTalk {
        let talk = try CacheTalk(self, port: port)
        let answer = try talk.say("HELLO 3 AUTH \(principal) \(principal)-1")
        guard answer.hasPrefix("%") else { throw Problem(.invalid, answer) }
        return talk
    }
}

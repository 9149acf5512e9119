// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import SynclineAccessCore
import SynclineEngine
import SynclinePorts
import SynclineSecrets
import SynclineServices
import SynclineSettings
import SynclineTelemetry

extension Authenticator {
    convenience init(_ settings: Settings, _ context: NodeContext) {
        let rates = Principal.Limits(operations: UInt64(settings.rateOperations), bytes: UInt64(settings.rateBytes))
        let events = context.metrics.frontEnds.access
        self.init(
            mode: settings.auth,
            rates: rates,
            proxies: settings.trustedProxies,
            audit: .audit,
            count: { events[$0.rawValue].increment(by: $1) }
        )
        guard settings.auth != .off, let tokens = settings.adminToken else { return }
        if settings.auth == .optional {
            context.log.warning("tokens are optional, so a client without one may do everything")
        }
        adopt(adminTokens: tokens.value)
        tokens.follow(every: settings.reload, on: context.loops[0].loop, logger: .audit) { secret in
            if let flaw = TokenRules.flaw(ofAdminTokens: secret, mayBeWeak: settings.allowsWeakAdminToken) {
                return flaw
            }
            self.adopt(adminTokens: secret)
            return nil
        }
        guard let file = settings.sqsKey, let keys = SQSKeys(file.value) else { return }
        adopt(keys)
        file.follow(every: settings.reload, on: context.loops[0].loop, logger: .audit) { secret in
            guard let keys = SQSKeys(secret) else { return SQSKeys.flaw }
            self.adopt(keys)
            return nil
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore

extension CacheCondition {
    /// The content with which the stored value is compared.
    package var compared: [UInt8]? {
        switch self {
        case .equals(let value), .differs(let value): value
        case .always, .absent, .present, .version: nil
        }
    }
}

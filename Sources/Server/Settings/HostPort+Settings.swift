// SPDX-License-Identifier: Apache-2.0
import SynclineFormats

extension HostPort {
    private static let maxListed = 256

    init(setting text: String) throws(SettingValueError) {
        do { try self.init(parsing: text) } catch {
            throw SettingValueError(error.cause, "write it as host:port, for example 10.0.0.1:7702 or [fd00::1]:7702")
        }
    }

    /// Reads a list, which may be empty.
    static func list(_ text: String) throws(SettingValueError) -> [HostPort] {
        guard !text.isEmpty else { return [] }
        let entries = text.split(separator: ",", omittingEmptySubsequences: false).map(\.trimmingSpaces)
        guard !entries.contains("") else { throw SettingValueError("it has an empty entry", "remove the extra comma") }
        guard entries.count <= maxListed else {
            throw SettingValueError("it has more than \(maxListed) entries", "name a few of the nodes")
        }
        return try entries.map(HostPort.init(setting:))
    }
}

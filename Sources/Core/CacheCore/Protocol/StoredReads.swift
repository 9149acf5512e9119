// SPDX-License-Identifier: Apache-2.0

/// Spares a long value the way from its home, if the reader's own replica has it.
extension CacheStore {
    /// Adds the version to a read, if this store has a string of about that many bytes or more under its key.
    package func naming(_ request: HomeRequest, fromBytes least: Int) -> HomeRequest {
        guard case .read(let key, let number, _) = request, !isWrittenBack,
            let version = versionOfString(key, fromBytes: least)
        else { return request }
        return .read(key, number: number, stored: version)
    }

    /// Puts the value into an answer that has left it out, if this store still has it.
    package func completing(_ notice: CacheNotice) -> CacheNotice {
        guard case .stored(let key, let number, let grant, var data) = notice, let held = current(key),
            held.version == data.version, held.value != nil, held.collection == nil
        else { return notice }
        data.value = held.value
        return .data(key, number: number, grant, data)
    }
}

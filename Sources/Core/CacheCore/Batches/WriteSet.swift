// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What one request has made of its keys, as the leader has computed it. Replicas evaluate nothing, so a new command
/// needs no new format. A write set builds on those before it, and is therefore never skipped.
package struct WriteSet: Sendable, Equatable {
    /// The new state of one key. It is as large as the change, and not as the value.
    package struct Write: Sendable, Equatable {
        package var change: KeyChange
        /// The key to whose earlier value the edits or the patch refer, if that is another one.
        var source: CacheKey?
        /// It stands in the log in place of a long string, which is empty once it has been read from there.
        var patch: StringPatch?
    }

    package let id: RequestID
    /// The sender's lowest number without an answer.
    package let floor: UInt64
    /// The version of all its keys. The index is that of the log's next entry when the request ran.
    package let version: CacheVersion
    package let writes: [Write]
    /// The answer that the request table keeps.
    package let response: CacheResponse
}

extension WriteSet.Write {
    /// - Parameter old: What the source has, or else the key itself.
    init(_ change: KeyChange, source: CacheKey? = nil, after old: @autoclosure () -> CacheCurrent) {
        self.change = change
        switch change.effect {
        case .store(let value, _) where value.count >= StringPatch.shortestValue:
            patch = old().value.flatMap { StringPatch(from: $0, to: value) }
            if patch != nil { self.source = source }
        case .edit(var edit) where source != nil:
            edit.base = nil
            self.change.effect = .edit(edit)
            self.source = source
        default: break
        }
    }

    /// About what it takes in the log.
    var bytes: Int { change.key.bytes.count + (patch?.bytes ?? change.effect.bytes) + TransactionStep.overhead }
}

extension WriteSet.Write: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        guard patch != nil else { return writer.put(change, source, patch) }
        writer.put(KeyChange(key: change.key, effect: .store([], expiresAt: change.effect.expiresAt)), source, patch)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        change = try reader.read()
        source = try reader.read()
        patch = try reader.read()
    }
}

extension WriteSet: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(Fixed(id.origin), id.number, floor)
        writer.put(version, writes, response)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(
            id: RequestID(origin: reader.u64(), number: reader.read()),
            floor: reader.read(),
            version: reader.read(),
            writes: reader.list(limit: EntrySize.largest.keys, "writes"),
            response: reader.read()
        )
    }
}

extension CacheState {
    package var keepsHistory: Bool { history?.wantsLocalRecords == true }

    /// The home tells the subscribers of these changes itself, when no node has an old value any more.
    package mutating func apply(_ set: WriteSet, _ effects: inout CacheEffects) {
        let wantsChanges = exchange(&effects.wantsChanges, with: false)
        defer { effects.wantsChanges = wantsChanges }
        guard keepsHistory || set.writes.contains(where: { $0.source != nil || $0.patch != nil }) else {
            for place in set.writes.indices { apply(set.writes[place].change, at: set.version, &effects) }
            return
        }
        // All sources are read before any of them changes.
        let changes = set.writes.map { whole($0) }
        let isRemembered = keepsHistory && changes.count > 1
        if isRemembered { remember(nil, with: [], changes) }
        for one in changes { change(one.effect, one.key, set.version, &effects, isRemembered: isRemembered) }
    }

    /// Edits a collection where it stands, so that no path of its tree is copied.
    private mutating func apply(_ one: KeyChange, at version: CacheVersion, _ effects: inout CacheEffects) {
        guard var edit = one.effect.relativeChange, edit.result == nil,
            var collection = store.lendCollection(of: one.key, now: 0)
        else { return change(one.effect, one.key, version, &effects) }
        let before = collection.bytes
        let removed = edit.edits.map { collection.apply($0) }
        if before - collection.bytes > Self.discardedBytes { effects.discarded.append(removed) }
        store.takeBack(collection, of: one.key)
        edit.result = collection
        change(.edit(edit), one.key, version, &effects)
    }

    /// Returns the change in a form that needs no other key, and from which the history can compute its inverse.
    private func whole(_ write: WriteSet.Write) -> KeyChange {
        var change = write.change
        switch change.effect {
        case .store(let value, let expiresAt):
            guard let patch = write.patch, value.isEmpty else { break }
            let old = current(write.source ?? change.key)?.value ?? []
            change.effect = .store(patch.applied(to: old), expiresAt: expiresAt)
        case .edit(var edit):
            if let source = write.source { edit.base = current(source)?.collection?.value }
            edit.result = nil
            change.effect = .edit(edit)
        case .none, .remove: break
        }
        return change
    }
}

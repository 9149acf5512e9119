// SPDX-License-Identifier: Apache-2.0

extension RESPConnectionHandler {
    /// Why a command is refused because of where it stands among MULTI, EXEC and DISCARD; nil when it is not.
    ///
    /// Keys live in different shards, which change one by one, so no transaction is carried out, and nothing of one may
    /// be: its client is told that it failed and does it again. MULTI itself is accepted, and the transaction then
    /// fails as one does in Redis that has a mistake in it. So clients know where they are, and end it; after an error
    /// many would give the connection back to their pool, where whoever takes it next would be refused everything.
    func transactionRefusal(_ id: CommandID) -> String? {
        switch (id, isInTransaction) {
        case (.multi, false): isInTransaction = true
        case (.multi, true): return "ERR MULTI calls can not be nested"
        case (.exec, false): return "ERR EXEC without MULTI"
        case (.discard, false): return "ERR DISCARD without MULTI"
        case (.exec, true):
            isInTransaction = false
            return "EXECABORT Transaction discarded: transactions are not supported; nothing was done"
        case (.discard, true), (.reset, true), (.quit, true): isInTransaction = false
        case (.watch, false):
            return "ERR WATCH is not supported; SET with IFEQ or IFVERSION changes only what still is as it was read"
        case (.watch, true): return "ERR WATCH inside MULTI is not allowed"
        case (_, true):
            return "ERR transactions are not supported: nothing between MULTI and EXEC or DISCARD is carried out"
        case (_, false): break
        }
        return nil
    }
}

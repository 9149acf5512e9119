// SPDX-License-Identifier: Apache-2.0
import SynclineCatalogue
import SynclineServices

// These commands have parsers of their own, because their grammar, arity, flags and errors are those of Redis 7, or
// because they concern only the connection.
extension CommandTable {
    private typealias Row = CommandDescription

    private static let clientSubcommands =
        "ID|SETNAME name|GETNAME|SETINFO attribute value|INFO|LIST|KILL filter|UNBLOCK id|NO-EVICT on|NO-TOUCH on"
        + "|TRACKING on|CACHING yes|TRACKINGINFO|GETREDIR|REPLY on"
    private static let expiry = "EX seconds|PX ms|EXAT unix-seconds|PXAT unix-ms"
    private static let setOptions =
        "[NX|XX|IFEQ value|IFNE value|IFVERSION version] [GET] [\(expiry)|KEEPTTL] "
        + "[DURABILITY REPLICATED|THROUGH|LOCAL|VOLATILE] [LOCK name TOKEN t] [NAMESPACE ns]"

    static let connection: [CommandDescription] = [
        Row(.ping, "PING [message]", "fast").does("Returns PONG, or the message."),
        Row(.echo, "ECHO message", "fast").does("Returns the message."),
        Row(.hello, "HELLO [protover [AUTH username password] [SETNAME name]]", "noscript fast")
            .does("Chooses the protocol version (2 or 3) and describes the server."),
        Row(.auth, "AUTH [username] password", "noscript fast")
            .does("Logs in with a token as the password. The user name is the token's principal, or default."),
        Row(.client, "CLIENT \(clientSubcommands)", "noscript", arity: -2).does("Shows and manages connections."),
        Row(.command, "COMMAND [COUNT|DOCS name|INFO name|LIST]", "loading").does("Describes the server's commands."),
        Row(.config, "CONFIG GET parameter", "admin noscript", arity: -2)
            .does("Returns the settings that Redis clients ask for."),
        Row(.cluster, "CLUSTER INFO", "admin", arity: -2)
            .does("Answers as Redis does without cluster mode, because any node serves any request.", .cluster),
        Row(.nodes, "NODES", "loading fast")
            .does(
                "Returns cluster_id, this node's state, and nodes with name, address, state, connected and serve. "
                    + "Without the grant read node:*, only this node's state is told.",
                .cluster
            ),
        Row(
            .sentinel,
            "SENTINEL GET-MASTER-ADDR-BY-NAME name|MASTER name|MASTERS|SENTINELS name|REPLICAS name",
            "noscript loading",
            arity: -2
        )
        .does("Answers as a Redis Sentinel does. All nodes name the same node, and no replicas.", .cluster),
        Row(.role, "ROLE", "noscript loading fast").does("Returns master, because every node takes writes."),
        Row(.latency, "LATENCY LATEST|HISTOGRAM", "noscript loading", arity: -2).does(
            "Returns nothing, as Redis does without its latency monitor."
        ),
        Row(.info, "INFO [section …]", "loading").does("Returns facts about this server."),
        Row(.slowLog, "SLOWLOG GET|LEN|RESET [count]", "admin loading", arity: -2)
            .does("Lists, counts or removes this node's slow operations.", .cluster),
        Row(.select, "SELECT index", "fast").does("Selects one of the databases 0 to 15."),
        Row(.reset, "RESET", "noscript fast").does("Resets the connection's state and logs it out."),
        Row(.quit, "QUIT", "noscript fast", arity: -1).does("Closes the connection."),
        Row(.time, "TIME", "fast").does("Returns the server's wall clock in seconds and microseconds."),
    ]

    private static let scriptArguments = "numkeys [key …] [arg …]"
    private static let scriptFlags = "noscript stale movablekeys"

    static let transactions: [CommandDescription] = [
        Row(.multi, "MULTI", "noscript loading stale fast").does("Begins a transaction, whose commands are queued."),
        Row(.exec, "EXEC", "noscript loading stale")
            .does("Carries out the queued commands in one step, or returns null if a watched key has changed."),
        Row(.discard, "DISCARD", "noscript loading stale fast").does("Drops the queued commands and watches no key."),
        Row(.watch, "WATCH key [key …]", "noscript loading stale fast")
            .does("Makes the next EXEC do nothing if one of the keys changes before it."),
        Row(.unwatch, "UNWATCH", "noscript loading stale fast").does("Stops watching all keys."),
        Row(.eval, "EVAL script \(scriptArguments)", scriptFlags).does("Runs a Lua script in one step."),
        Row(.evalSHA, "EVALSHA sha1 \(scriptArguments)", scriptFlags).does("Runs a script that a node has already."),
        Row(.evalReadOnly, "EVAL_RO script \(scriptArguments)", "readonly \(scriptFlags)")
            .does("Does what EVAL does, but the script may not write."),
        Row(.evalSHAReadOnly, "EVALSHA_RO sha1 \(scriptArguments)", "readonly \(scriptFlags)")
            .does("Does what EVALSHA does, but the script may not write."),
        Row(.script, "SCRIPT LOAD script|EXISTS sha1|FLUSH|KILL|HELP", "noscript", arity: -2)
            .does("Keeps, finds or removes scripts, or ends those that run at this node."),
    ]

    static let pushes: [CommandDescription] = [
        Row(.lockWatch, "LOCK.WATCH [NAMESPACE ns] name [name …]", "pubsub")
            .does("Pushes the events of the named locks (RESP3) and returns how many names are watched.", .lock),
        Row(.lockUnwatch, "LOCK.UNWATCH [NAMESPACE ns] [name …]", "pubsub")
            .does("Stops watching the named locks, or all, and returns how many names are still watched.", .lock),
        Row(.queueUnsubscribe, "QUEUE.UNSUBSCRIBE name", "pubsub")
            .does("Ends a subscription and returns how many are left. Its messages can still be settled.", .queue),
        Row(.subscribe, "SUBSCRIBE channel [channel …]", "pubsub noscript loading stale")
            .does("Listens to channels, also to __redis__:invalidate and those of Sentinel."),
        Row(.unsubscribe, "UNSUBSCRIBE [channel …]", "pubsub noscript loading stale").does("Leaves channels."),
        Row(.psubscribe, "PSUBSCRIBE pattern [pattern …]", "pubsub noscript loading stale").does(
            "Listens to all channels that match."
        ),
        Row(.punsubscribe, "PUNSUBSCRIBE [pattern …]", "pubsub noscript loading stale").does("Leaves patterns."),
        Row(.publish, "PUBLISH channel message", "pubsub fast").does(
            "Sends a message to the subscribers at all nodes and returns their number."
        ),
        Row(.pubsub, "PUBSUB CHANNELS|NUMSUB|NUMPAT [name …]", "pubsub noscript").does(
            "Lists or counts the subscriptions at all nodes."
        ),
    ]

    static let values: [CommandDescription] = [
        Row(.get, "GET key", "readonly fast").does("Returns the value of a key, or null if it does not exist."),
        Row(.set, "SET key value \(setOptions)", "write denyoom")
            .does("Sets a value if the condition holds. It returns OK or null, or with GET the previous value."),
        Row(.setnx, "SETNX key value", "write denyoom fast").does("Creates a key and returns 1, unless it exists."),
        Row(.setex, "SETEX key seconds value", "write denyoom").does("Sets a value with a lifetime in seconds."),
        Row(.psetex, "PSETEX key ms value", "write denyoom").does("Sets a value with a lifetime in milliseconds."),
        Row(.getset, "GETSET key value", "write denyoom fast").does("Sets a value and returns the previous one."),
        Row(.getdel, "GETDEL key", "write fast").does("Removes a key and returns its value."),
        Row(.getex, "GETEX key [\(expiry)|PERSIST]", "write fast").does("Returns a value and changes its expiry."),
        Row(.mget, "MGET key [key …]", "readonly fast").does("Returns several values as they were at one moment."),
        Row(.mset, "MSET key value [key value …]", "write denyoom").does("Sets several keys in one step."),
        Row(.msetnx, "MSETNX key value [key value …]", "write denyoom")
            .does("Creates several keys in one step and returns 1, unless one of them exists."),
        Row(.rename, "RENAME key newkey", "write").does("Moves a value and its expiry to another key."),
        Row(.renamenx, "RENAMENX key newkey", "write fast")
            .does("Does what RENAME does and returns 1, unless the other key exists."),
        Row(.copy, "COPY source destination [DB index] [REPLACE]", "write denyoom", keys: .two)
            .does("Copies a value and its expiry and returns 1. Without REPLACE the destination must not exist."),
        Row(.move, "MOVE key db", "write fast").does(
            "Moves a key to another database and returns 1, unless it exists there."
        ),
        Row(.del, "DEL key [key …]", "write").does("Removes keys and returns how many existed."),
        Row(.delIfEqual, "DELIFEQ key value", "write fast").does("Removes a key and returns 1 if it has this value."),
        Row(.unlink, "UNLINK key [key …]", "write fast").does("Removes keys and returns how many existed."),
        Row(.exists, "EXISTS key [key …]", "readonly fast").does("Returns how many of the keys exist."),
        Row(.touch, "TOUCH key [key …]", "readonly fast").does("Marks keys as used and returns how many exist."),
        Row(.expire, "EXPIRE key seconds [NX|XX|GT|LT]", "write fast")
            .does("Sets a key's lifetime in seconds and returns 1 if it did."),
        Row(.pexpire, "PEXPIRE key ms [NX|XX|GT|LT]", "write fast")
            .does("Sets a key's lifetime in milliseconds and returns 1 if it did."),
        Row(.expireAt, "EXPIREAT key unix-seconds [NX|XX|GT|LT]", "write fast")
            .does("Sets the moment when a key expires and returns 1 if it did."),
        Row(.pexpireAt, "PEXPIREAT key unix-ms [NX|XX|GT|LT]", "write fast")
            .does("Sets the moment when a key expires and returns 1 if it did."),
        Row(.expireTime, "EXPIRETIME key", "readonly fast")
            .does("Returns when a key expires in Unix seconds, -1 if it never does, or -2 if it does not exist."),
        Row(.pexpireTime, "PEXPIRETIME key", "readonly fast").does("Does what EXPIRETIME does, in milliseconds."),
        Row(.persist, "PERSIST key", "write fast").does("Removes a key's expiry and returns 1 if it had one."),
        Row(.ttl, "TTL key", "readonly fast")
            .does("Returns the seconds that a key has left, -1 if it never expires, or -2 if it does not exist."),
        Row(.pttl, "PTTL key", "readonly fast").does("Does what TTL does, in milliseconds."),
        Row(.incr, "INCR key", "write denyoom fast").does("Adds one to an integer and returns the result."),
        Row(.decr, "DECR key", "write denyoom fast").does("Subtracts one from an integer and returns the result."),
        Row(.incrBy, "INCRBY key n", "write denyoom fast").does("Adds to an integer and returns the result."),
        Row(.decrBy, "DECRBY key n", "write denyoom fast").does("Subtracts from an integer and returns the result."),
        Row(.incrByFloat, "INCRBYFLOAT key x", "write denyoom fast")
            .does("Adds to a decimal number exactly and returns the result."),
        Row(.append, "APPEND key value", "write denyoom fast").does("Appends to a value and returns its length."),
        Row(.strlen, "STRLEN key", "readonly fast").does("Returns a value's length in bytes, or 0 if there is none."),
        Row(.getRange, "GETRANGE key start end", "readonly")
            .does("Returns a part of a value, both ends included. Negative positions count from the end."),
        Row(.substr, "SUBSTR key start end", "readonly").does("Does what GETRANGE does."),
        Row(.setRange, "SETRANGE key offset value", "write denyoom")
            .does("Overwrites a part of a value and returns its length."),
        Row(
            .bitField,
            "BITFIELD key [GET type offset|SET type offset value|INCRBY type offset n|OVERFLOW mode …]",
            "write denyoom"
        ).does("Reads and changes integers of any width within a string."),
        Row(.bitFieldReadOnly, "BITFIELD_RO key [GET type offset …]", "readonly fast").does("Reads such integers."),
        Row(.type, "TYPE key", "readonly fast").does(
            "Returns string, hash, set, zset, list or stream, or none if the key does not exist."
        ),
        Row(.memory, "MEMORY USAGE key [SAMPLES count]", "readonly", arity: -2, keys: .second)
            .does("Returns the bytes that a key counts for in the store, or null."),
        Row(.object, "OBJECT ENCODING|REFCOUNT key", "readonly", arity: -2, keys: .second)
            .does("Returns what Redis says of a value that was just set, or null."),
        Row(.randomKey, "RANDOMKEY", "readonly").does("Returns some key, or null if the database has none."),
        Row(.wait, "WAIT numreplicas timeout", "noscript")
            .does("Logs this node's unlogged writes, and returns how many followers surely have all writes."),
        Row(.dbsize, "DBSIZE", "readonly fast").does("Returns how many keys the database has."),
        Row(.scan, "SCAN cursor [MATCH pattern] [COUNT n] [TYPE type]", "readonly").does("Lists keys page by page."),
        Row(.keys, "KEYS pattern", "readonly").does("Returns all keys that match, if there are at most 100,000."),
        Row(.flushAll, "FLUSHALL [ASYNC|SYNC]", "write").does("Empties all databases that the caller may clear."),
        Row(.flushDB, "FLUSHDB [ASYNC|SYNC]", "write").does("Removes every key of the database."),
    ]
}

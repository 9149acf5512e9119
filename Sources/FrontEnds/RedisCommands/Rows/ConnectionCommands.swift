// SPDX-License-Identifier: Apache-2.0
import SynclineServices

extension Command {
    private static let clientSubcommands =
        "ID|SETNAME name|GETNAME|SETINFO attribute value|INFO|LIST|KILL filter|UNBLOCK id|NO-EVICT on|NO-TOUCH on"
        + "|TRACKING on|CACHING yes|TRACKINGINFO|GETREDIR|REPLY on"

    static let connections: [Command] = [
        Command("PING [message]", flags: [.fast, .whileListening], does: "Returns PONG, or the message."),
        Command("ECHO message", flags: .fast, does: "Returns the message."),
        Command(
            "HELLO [protover [AUTH username password] [SETNAME name]]",
            flags: [.noScript, .fast, .noMulti],
            does: "Chooses the protocol version (2 or 3) and describes the server."
        ),
        Command(
            "AUTH [username] password",
            flags: [.noScript, .fast, .noMulti],
            does: "Logs in with a token as the password. The user name is the token's principal, or default."
        ),
        Command(
            "CLIENT \(clientSubcommands)",
            flags: [.noScript, .report],
            arity: -2,
            has: [
                "ID": 0...0, "SETNAME": 1...1, "GETNAME": 0...0, "SETINFO": 2...2, "INFO": 0...0, "LIST": 0 ... .max,
                "KILL": 1 ... .max, "UNBLOCK": 1...2, "NO-EVICT": 1...1, "NO-TOUCH": 1...1, "TRACKING": 1 ... .max,
                "CACHING": 1...1, "TRACKINGINFO": 0...0, "GETREDIR": 0...0, "REPLY": 1...1,
            ],
            lacks: "HELP PAUSE UNPAUSE",
            does: "Shows and manages connections. LIST, KILL and UNBLOCK reach those of all nodes."
        ),
        Command(
            "COMMAND [COUNT|DOCS name|GETKEYS command|INFO name|LIST]",
            flags: [.loading, .report],
            has: ["COUNT": 0...0, "DOCS": 0 ... .max, "GETKEYS": 2 ... .max, "INFO": 0 ... .max, "LIST": 0 ... .max],
            lacks: "GETKEYSANDFLAGS HELP",
            does: "Describes the server's commands."
        ),
        Command(
            "CONFIG GET parameter",
            flags: [.admin, .noScript, .report],
            arity: -2,
            // Clients probe with SET, so its refusal must not abort their transaction.
            has: ["GET": 1 ... .max, "SET": 2 ... .max],
            lacks: "HELP RESETSTAT REWRITE",
            does: "Returns the settings that Redis clients ask for. SET takes only notify-keyspace-events."
        ),
        Command(
            "CLUSTER INFO",
            flags: .admin,
            arity: -2,
            family: .cluster,
            does: "Answers as Redis does without cluster mode, because any node serves any request."
        ),
        Command(
            "SENTINEL GET-MASTER-ADDR-BY-NAME name|MASTER name|MASTERS|SENTINELS name|REPLICAS name|CKQUORUM name"
                + "|FAILOVER name|MYID",
            flags: [.noScript, .loading, .noMulti, .own],
            arity: -2,
            family: .cluster,
            has: [
                "GET-MASTER-ADDR-BY-NAME": 1...1, "MASTER": 1...1, "SENTINELS": 1...1, "REPLICAS": 1...1,
                "SLAVES": 1...1, "MASTERS": 0...0, "CKQUORUM": 1...1, "FAILOVER": 1...1, "MYID": 0...0,
            ],
            lacks: "CONFIG DEBUG FLUSHCONFIG HELP INFO-CACHE IS-MASTER-DOWN-BY-ADDR MONITOR PENDING-SCRIPTS "
                + "REMOVE RESET SET SIMULATE-FAILURE",
            does:
                "Answers as a Redis Sentinel does. All nodes name the same master, and each offers itself as a replica."
        ),
        Command(
            "ROLE",
            flags: [.noScript, .loading, .fast],
            does: "Returns master, or slave on the port that the setting replica-port opens."
        ),
        Command(
            "LATENCY LATEST|HISTOGRAM",
            flags: [.noScript, .loading],
            arity: -2,
            has: ["LATEST": 0...0, "HISTOGRAM": 0 ... .max],
            lacks: "DOCTOR GRAPH HELP HISTORY RESET",
            does: "Returns nothing, as Redis does without its latency monitor."
        ),
        Command("INFO [section …]", flags: .loading, does: "Returns facts about this server."),
        Command(
            "SLOWLOG GET|LEN|RESET [count]",
            flags: [.admin, .loading, .report],
            arity: -2,
            family: .cluster,
            has: ["GET": 0...1, "LEN": 0...0, "RESET": 0...0],
            lacks: "HELP",
            does: "Lists, counts or removes this node's slow operations."
        ),
        Command(
            "MONITOR",
            flags: [.admin, .noScript, .loading, .stale, .noMulti],
            family: .cluster,
            does: "Shows the commands that reach any node, without secrets and encrypted values."
        ),
        Command("SELECT index", flags: .fast, does: "Selects one of the databases 0 to 15."),
        Command(
            "RESET",
            flags: [.noScript, .fast, .whileListening],
            does: "Resets the connection's state and logs it out."
        ),
        Command("QUIT", flags: [.noScript, .fast, .whileListening], arity: -1, does: "Closes the connection."),
        Command("TIME", flags: .fast, does: "Returns the Unix time in seconds and microseconds."),
    ]
}

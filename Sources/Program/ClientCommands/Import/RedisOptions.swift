// SPDX-License-Identifier: Apache-2.0
import ArgumentParser

/// What the command line says of the Redis.
struct RedisOptions: ParsableArguments {
    @Argument(
        help: ArgumentHelp(
            "The Redis, one of its Sentinels, or for an import a node of a Redis Cluster, as "
                + "redis://user:password@host:port. Use rediss:// for TLS; valkey:// and valkeys:// work too. "
                + "A path such as /2 names one database."
        )
    )
    var url: String

    @Option(help: "The user at the Redis.")
    var redisUser: String?

    @Option(
        help: ArgumentHelp("The authorities of the Redis' certificate, if not those of the system.", valueName: "file")
    )
    var redisCa: String?

    @Option(help: ArgumentHelp("The master to use, if the URL names a Sentinel that has several.", valueName: "name"))
    var redisMaster: String?

    func validate() throws { _ = try RedisURL(url) }
}

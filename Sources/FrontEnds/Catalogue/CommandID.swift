// SPDX-License-Identifier: Apache-2.0

/// A command of the RESP front end.
package enum CommandID: UInt8, Sendable, CaseIterable {
    case ping, echo, hello, auth, client, command, config, cluster, info, select, reset, quit, time, slowLog, nodes
    case subscribe, unsubscribe, psubscribe, punsubscribe, sentinel, role, latency
    case multi, exec, discard, watch, unwatch
    case sessionOpen, sessionRenew, sessionClose, sessionInfo, sessionList
    case lockAcquire, lockAcquireAll, lockConvert, lockRelease, lockInfo, lockList, lockCheck, lockBreak
    case lockTake, lockWatch, lockUnwatch
    case semaphoreAcquire, semaphoreRelease
    case electionCampaign, electionLeader, electionResign
    case tokenCreate, tokenList, tokenUpdate, tokenRevoke
    // The families below stand together, so that two comparisons tell them.
    case queueDeclare, queueUpdate, queueDelete, queuePurge, queuePause, queueResume, queueStats, queueList
    case queuePublish, queuePublishMany, queueReceive, queueSubscribe, queueUnsubscribe
    case queueAck, queueNack, queueReturn, queueReject, queueExtend, queuePeek, queueGet, queueCancel
    case queueRedrive, queueRedriveCancel, queueConsumer
    case get, set, setnx, setex, psetex, getset, getdel, getex, mget, mset, msetnx, del, delIfEqual, unlink, exists
    case touch, rename, renamenx, copy, move, memory, object
    case eval, evalSHA, evalReadOnly, evalSHAReadOnly, script
    case expire, pexpire, expireAt, pexpireAt, expireTime, pexpireTime, persist, ttl, pttl
    case incr, decr, incrBy, decrBy, incrByFloat, append, strlen, getRange, substr, setRange, type
    case bitField, bitFieldReadOnly, publish
    // These have the names of their commands.
    case hset, hmset, hsetnx, hget, hmget, hgetall, hkeys, hvals, hdel, hexists, hstrlen, hlen, hincrby
    case hincrbyfloat, hscan, hrandfield, sadd, srem, scard, sismember, smismember, smembers, sscan, srandmember
    case spop, smove, sunion, sinter, sdiff, sunionstore, sinterstore, sdiffstore, sintercard, zadd, zincrby, zrem
    case zcard, zscore, zmscore, zrank, zrevrank, zcount, zlexcount, zrange, zrevrange, zrangebyscore
    case zrevrangebyscore, zrangebylex, zrevrangebylex, zremrangebyrank, zremrangebyscore, zremrangebylex, zpopmin
    case zpopmax, zmpop, bzpopmin, bzpopmax, bzmpop, zscan, zrandmember, zunionstore, zinterstore, lpush, rpush
    case lpushx, rpushx, lpop, rpop, lmpop, llen, lindex, lrange, ltrim, lset, linsert, lrem, lpos, lmove, rpoplpush
    case blpop, brpop, blmpop, blmove, brpoplpush, xadd, xtrim, xdel, xlen, xrange, xrevrange, xread
    case dbsize, scan, keys, randomKey, flushAll, flushDB, wait, pubsub
    case line, cacheStats, cacheFlush, cacheEvict, cacheCommit

    package var isQueue: Bool { rawValue >= CommandID.queueDeclare.rawValue && !isCache }

    package var isCache: Bool { rawValue >= CommandID.get.rawValue }
    package var isOfCollections: Bool { (CommandID.hset.rawValue...CommandID.xread.rawValue).contains(rawValue) }

    /// Whether it is one of Redis' commands that only a node with a lease can serve.
    package var needsLease: Bool {
        isCache
            ? rawValue < CommandID.line.rawValue && self != .script
            : self == .watch || self == .exec || self == .subscribe || self == .psubscribe
    }

    /// Whether it is for collections, scripts, transactions or channels, which Syncline's own clients do not use.
    package var isOnlyOfRedisClients: Bool {
        switch self {
        case .multi, .watch, .publish, .subscribe, .psubscribe: true
        default: isOfCollections || isAboutScripts
        }
    }

    package var isAboutScripts: Bool { (CommandID.eval.rawValue...CommandID.script.rawValue).contains(rawValue) }

    /// Whether it only looks at its keys, which does not keep them from eviction, as in Redis.
    package var isLook: Bool {
        switch self {
        case .exists, .type, .ttl, .pttl, .expireTime, .pexpireTime, .object, .memory: true
        default: false
        }
    }

    /// Whether a few bytes of it can ask for a long answer, which the connection writes at once.
    package var isReport: Bool { [.command, .client, .config, .slowLog, .nodes].contains(self) }

    /// Whether it may stand between MULTI and EXEC. The others may wait, change the connection, or concern the whole
    /// cache.
    package var fitsTransaction: Bool {
        switch self {
        case .ping, .echo, .client, .command, .config, .cluster, .info, .select, .time, .slowLog, .nodes, .unwatch: true
        default: isCache && rawValue < CommandID.flushAll.rawValue
        }
    }

    /// Whether its errors are told in Redis' own words.
    package var isOfRedis: Bool {
        switch self {
        case .subscribe, .psubscribe, .multi, .exec, .discard, .watch, .unwatch: true
        default: isCache
        }
    }
}

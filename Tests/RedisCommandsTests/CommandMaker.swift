// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Random commands. In a form, `a|b` is a choice, `a,b` a sequence, `?` marks an option and `+` a repetition.
struct CommandMaker {
    /// A test holds the digest of what these do, so they stay as they are.
    private static let releasedForms = """
        HSET|HMSET h name,value+; HSET h name,value+; HSETNX h name value; HGET|HEXISTS|HSTRLEN h name
        HMGET|HDEL h name+; HGETALL|HKEYS|HVALS|HLEN h; HINCRBY h name integer; HINCRBYFLOAT h name score
        HSCAN h 0 MATCH,pattern? COUNT,1000; HRANDFIELD h 0|1000 WITHVALUES?
        SADD s name+; SADD s name+ name+; SREM|SMISMEMBER s name+; SCARD|SMEMBERS s; SISMEMBER s name
        SSCAN s 0 MATCH,pattern? COUNT,1000; SRANDMEMBER|SPOP s 0|0|1000; SMOVE s s name
        SUNION|SINTER|SDIFF s+; SUNIONSTORE|SINTERSTORE|SDIFFSTORE s s+; SINTERCARD 2 s s LIMIT,count?
        ZADD z score,name+ score,name+; ZADD z NX|XX? GT|LT? CH? score,name+; ZADD z NX|XX|GT|LT? INCR score name
        ZINCRBY z score name; ZREM|ZMSCORE z name+; ZCARD z; ZSCORE|ZRANK|ZREVRANK z name
        ZCOUNT|ZREMRANGEBYSCORE z bound bound; ZREMRANGEBYRANK z index index; ZPOPMIN|ZPOPMAX z count?
        ZRANGE|ZREVRANGE z index index REV? WITHSCORES?; ZRANGE z bound bound BYSCORE REV? window? WITHSCORES?
        ZRANGEBYSCORE|ZREVRANGEBYSCORE z bound bound WITHSCORES? window?; ZSCAN z 0 MATCH,pattern? COUNT,1000
        ZADD flat 3,name+; ZLEXCOUNT|ZREMRANGEBYLEX flat lex lex; ZRANGE flat lex lex BYLEX REV? window?
        ZRANGEBYLEX|ZREVRANGEBYLEX flat lex lex window?; ZRANDMEMBER z 0|1000 WITHSCORES?
        ZMPOP|BZMPOP,0.5 2 z z MIN|MAX COUNT,count?; BZPOPMIN|BZPOPMAX z+ 0|1
        ZUNIONSTORE|ZINTERSTORE z 2 z z|s WEIGHTS,weight,weight? AGGREGATE,SUM|AGGREGATE,MIN|AGGREGATE,MAX?
        LPUSH|RPUSH l name+ name+; LPUSH|RPUSH|LPUSHX|RPUSHX l name+; LPOP|RPOP l count?; LLEN l; LINDEX l index
        LRANGE l index index; LTRIM l 0|1|index -1|-2|index; LSET|LREM l index name; LINSERT l BEFORE|AFTER name name
        LPOS l name RANK,index? COUNT,count? MAXLEN,count?; LMOVE l l end end; RPOPLPUSH l l; BRPOPLPUSH l l 1
        BLMOVE l l end end 0; BLPOP|BRPOP l+ 0.1; LMPOP|BLMPOP,0 2 l l end COUNT,count?
        XADD x new name,value+; XADD x NOMKSTREAM? trim? new|id name,value+; XTRIM x trim; XDEL x id+; XLEN x
        XRANGE|XREVRANGE x span span COUNT,count?; XREAD COUNT,count? BLOCK,5? STREAMS x,x,id,id|x,id|x,$
        """.split { $0 == ";" || $0 == "\n" }

    private static let laterForms = """
        ZUNION|ZINTER 2 z z|s WEIGHTS,weight,weight? AGGREGATE,SUM|AGGREGATE,MIN|AGGREGATE,MAX? WITHSCORES?
        ZDIFF 2 z z|s WITHSCORES?; ZDIFFSTORE z 2 z|s z; ZINTERCARD 2 z z|s LIMIT,count?
        ZRANGESTORE z z index index REV?; ZRANGESTORE z z bound bound BYSCORE REV? window?
        XADD x new name,value; XADD x new name,value; XGROUP CREATE x group id|0|0|$ MKSTREAM? ENTRIESREAD,count?
        XGROUP CREATE x group 0; XGROUP SETID x group id|0|$ ENTRIESREAD,count?
        XGROUP CREATECONSUMER,x,group,consumer|DELCONSUMER,x,group,consumer|DELCONSUMER,x,group,consumer|DESTROY,x,group
        XREADGROUP GROUP group consumer COUNT,count? NOACK? BLOCK,5? STREAMS x,x,>,>|x,x,id,>|x,>|x,0|x,id
        XREADGROUP GROUP group consumer STREAMS x >; XACK x group id+; XPENDING x group
        XPENDING x group IDLE,idle? span span count consumer?
        XAUTOCLAIM x group consumer idle span COUNT,count? JUSTID?
        XCLAIM x group consumer idle id+ IDLE,5000000? RETRYCOUNT,count? FORCE? JUSTID? LASTID,id?
        XINFO STREAM,x|GROUPS,x|CONSUMERS,x,group; XINFO STREAM x FULL COUNT,count?
        XREAD COUNT,count? STREAMS x,x,last,id|x,last; HSCAN h 0 COUNT 1000 NOVALUES
        XSETID x id ENTRIESADDED,count? MAXDELETEDID,id?
        GEOADD map NX|XX? CH? place,name+; GEOPOS|GEOHASH map name+; GEODIST map name name unit?
        GEOSEARCH map FROMMEMBER,name|FROMLONLAT,place BYRADIUS,size|BYBOX,size,size unit found
        GEORADIUS|GEORADIUS_RO map place size unit found
        GEORADIUSBYMEMBER|GEORADIUSBYMEMBER_RO map name size unit found
        GEOSEARCHSTORE near map FROMLONLAT place BYRADIUS size unit ASC|DESC COUNT,3?; ZRANGE near 0 -1 WITHSCORES
        """.split { $0 == ";" || $0 == "\n" }

    private static let words = [
        "value": "1|-7|2.5|name", "integer": "1|-3|0|40", "count": "0|1|2|3|7|-1", "weight": "1|2|-1|0",
        "end": "LEFT|right",
        "index": "0|1|2|5|11|-1|-2|-6|-40|9223372036854775807|-9223372036854775807", "pattern": "*|m1*|m[2-5]*",
        "score": "0|1|1|2|-1|1.5|-2.25|1e3|1|2|3|4|inf|-inf", "bound": "score|-inf|+inf|(1|(2|(-inf|(inf|(0",
        "window": "LIMIT,count,count", "lex": "-|-|+|+|[m1|(m1|[m3|(m5|[m|(|[m7", "span": "-|-|+|+|id|id|after",
        "trim": "MAXLEN,count|MAXLEN,=,20|MINID,id", "group": "g|g|g|g|f", "consumer": "c|c|ab",
        "idle": "0|0|1000000", "size": "0|50|300", "unit": "km|MI", "last": "+",
    ]

    static let keys = ["h", "s", "z", "l", "x"].flatMap { type in (0..<3).map { "\(type)\($0)" } } + ["flat"]

    var random: SeededRandom
    private let forms: [Substring]
    private var time: UInt64 = 9

    init(seed: UInt64, onlyReleased: Bool = false) {
        random = SeededRandom(seed: seed)
        forms = Self.releasedForms + (onlyReleased ? [] : Self.laterForms)
    }

    mutating func next() -> [String] {
        forms.randomElement(using: &random)!.split(separator: " ").flatMap { expand($0) }
    }

    /// Returns the command with one word dropped, added or replaced, unless that would leave the reply to chance.
    mutating func spoil(_ command: [String]) -> [String] {
        guard !["RAND", "SCAN", "SPOP"].contains(where: command[0].contains), !command.contains("flat") else {
            return command
        }
        let rubbish = ["", "nan", "1e9999", "1x", "9223372036854775808x", "-1", "(", "LIMIT"].randomElement(
            using: &random
        )!
        switch random.below(3) {
        case 0: return command.dropLast()
        case 1: return command + [rubbish]
        default:
            let place = Int.random(in: 1..<command.count, using: &random)
            return command[..<place] + [rubbish] + command[(place + 1)...]
        }
    }

    private mutating func expand(_ form: Substring) -> [String] {
        if form.hasSuffix("?") { return random.chance(1, in: 2) ? expand(form.dropLast()) : [] }
        if form.count > 1, form.hasSuffix("+") { return (0...random.below(4)).flatMap { _ in expand(form.dropLast()) } }
        if form.contains("|") { return expand(form.split(separator: "|").randomElement(using: &random)!) }
        if form.contains(",") { return form.split(separator: ",").flatMap { expand($0) } }
        if let choices = Self.words[String(form)] { return expand(choices[...]) }
        switch form {
        case "h", "s", "z", "l", "x":
            return [
                random.chance(1, in: 60)
                    ? Self.keys.dropLast().randomElement(using: &random)! : "\(form)\(random.below(3))"
            ]
        case "name":
            // The long ones make a few members fill several leaves.
            let number = Int(random.below(20))
            return [
                number == 0 ? "" : "m\(number)" + String(repeating: ".", count: number < 16 ? 0 : (number - 15) * 550)
            ]
        case "new":
            time += random.below(2)
            return ["\(time)-*"]
        case "id": return ["\(time - random.below(9))" + ["", "-0", "-1"].randomElement(using: &random)!]
        case "place": return ["12.\(random.below(1_000_000))", "-3.\(random.below(1_000_000))"]
        case "found":
            return ["ASC|DESC", "COUNT,3?", "WITHDIST?", "WITHHASH?", "WITHCOORD?"].flatMap { expand($0[...]) }
        case "after": return ["(" + expand("id")[0]]
        default: return [String(form)]
        }
    }
}

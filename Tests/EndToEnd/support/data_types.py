# SPDX-License-Identifier: Apache-2.0
"""Fills and reads keys of every type."""

from harness import fields

from .cache import pipeline

READS = {"string": ["GET"], "hash": ["HGETALL"], "set": ["SMEMBERS"], "zset": ["ZRANGE", 0, -1, "WITHSCORES"],
         "list": ["LRANGE", 0, -1], "stream": ["XRANGE", "-", "+"]}
# Each argument is a command.
SCRIPT = """local answers = {}
for at, line in ipairs(ARGV) do
  local words = {}
  for word in string.gmatch(line, '%S+') do words[#words + 1] = word end
  answers[at] = redis.pcall(unpack(words))
end
return answers"""


def fill_collections(client, suffix, count):
    """Stores a collection of each type, under its first letter and the suffix. Above 256 members it is large."""
    names = [f"m{number}" for number in range(count)]
    client.must("HSET", f"h{suffix}", *[word for number, name in enumerate(names) for word in (name, number)])
    client.must("SADD", f"s{suffix}", *names)
    client.must("ZADD", f"z{suffix}", *[word for number, name in enumerate(names) for word in (number / 4, name)])
    client.must("RPUSH", f"l{suffix}", *names)
    pipeline(client, [("XADD", f"x{suffix}", "1-*", "name", name) for name in names])


def fill_groups(client, key):
    """Stores a stream with two groups, an idle consumer, pending entries, and a last id whose entry is gone."""
    pipeline(client, [("XADD", key, f"1-{number}", "n", number) for number in range(1, 7)])
    for line in ["XGROUP CREATE @ early 0", "XGROUP CREATE @ late $", "XGROUP CREATECONSUMER @ late idle",
                 "XREADGROUP GROUP early ada COUNT 4 STREAMS @ >", "XACK @ early 1-1", "XDEL @ 1-6",
                 "XCLAIM @ early bob 0 1-3 RETRYCOUNT 7"]:
        client.must(*line.replace("@", key).split())


def groups(client, key):
    """Returns what a stream has beside its entries, without the idle times."""
    def group(found):
        pending = client.must("XPENDING", key, found["name"], "-", "+", 10_000)
        consumers = [fields(each)["name"] for each in client.must("XINFO", "CONSUMERS", key, found["name"])]
        return found["name"], found["last-delivered-id"], consumers, [row[:2] + row[3:] for row in pending]

    stream = fields(client.must("XINFO", "STREAM", key))
    return ([stream[name] for name in ("last-generated-id", "entries-added", "max-deleted-entry-id")],
            [group(fields(each)) for each in client.must("XINFO", "GROUPS", key)])


def contents(client, pattern="*"):
    """Returns each key's type, its value in a form that can be compared, and whether it expires."""
    def content(key):
        kind = client.must("TYPE", key)
        value = client.must(READS[kind][0], key, *READS[kind][1:])
        return [kind, {"hash": fields, "set": sorted}.get(kind, lambda same: same)(value), client("TTL", key) > 0]

    return {key: content(key.encode("latin-1")) for key in client.must("KEYS", pattern)}

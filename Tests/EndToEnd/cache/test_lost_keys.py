# SPDX-License-Identifier: Apache-2.0
"""A backing Redis drops keys that nodes and clients still have copies of."""

import pytest

from harness import HOST, Cluster, eventually, same
from support.cache import ask, broadcast, told
from support.certificates import settled
from support.redis_server import redis_server

pytestmark = pytest.mark.needs("redis-server")

ANSWERS = {
    "GET #": None, "DEL #": 0, "EXPIRE # 9": 0, "SET # new XX": None, "MGET # other": [None, None], "COPY # other": 0,
    "MULTI|EXISTS #|SET written 1|EXEC": [0, "OK"], "EVAL \"return redis.call('DEL', KEYS[1])\" 1 #": 0,
}


def test_no_copy_outlives_the_answer_that_a_key_is_absent():
    with Cluster(2, flags=["--shards", 1]) as cluster, redis_server(cluster.folder) as (port, redis):
        cluster.flags += ["--memory", "redis", "--redis-url", f"redis://{HOST}:{port}"]
        cluster.start()
        settled(cluster)
        (fence,) = eventually("the home has raised its fence", lambda: redis.keys("*:fence"))
        reader, tracker, asker = cluster[0].resp(), cluster[0].resp(), cluster[1].resp()
        tracker.must("HELLO", 3)
        tracker.must("CLIENT", "TRACKING", "ON")
        follower = broadcast(cluster[0], "session:")
        for number, (command, answer) in enumerate(ANSWERS.items()):
            # A preloaded value is in Redis alone, like one that the store has released.
            key = f"session:{number}"
            stored = fence.decode().removesuffix("fence") + f"k:{key}"
            redis.set(stored, "0" * 24 + "old")
            same(tracker("GET", key), "old")
            redis.delete(stored)
            same(ask(asker, command.replace("#", key))[-1], answer)
            assert reader("GET", key) is None, command
            told(tracker, [key])
            told(follower, [key])

# SPDX-License-Identifier: Apache-2.0
"""The caches of Laravel, Rails and django-redis use database 1 and clear it, on a real Redis and then on three nodes.

Database 0 has keys of the same names, which must stay. At last they connect by Sentinel, with the first node dead.
"""

import functools
import pathlib
from collections.abc import Callable

import django.conf
import django_redis.cache

from harness import HOST, Client, Cluster, run, same
from support.growth import begun
from support.redis_server import redis_server

FOLDER = pathlib.Path(__file__).resolve().parent / "compatibility"
# It takes a URL, the step `use` or `clear`, and the ports of any Sentinels.
Framework = Callable[..., object]


def by_django_redis(url: str, step: str, *ports: int) -> None:
    options = {
        "CLIENT_CLASS": "django_redis.client.SentinelClient",
        "CONNECTION_FACTORY": "django_redis.pool.SentinelConnectionFactory",
        "SENTINELS": [(HOST, port) for port in ports],
        "SENTINEL_KWARGS": {"socket_timeout": 1, "retry": None},
        "CONNECTION_POOL_KWARGS": {"socket_timeout": 6},
    }
    cache = django_redis.cache.RedisCache(url, {"OPTIONS": options} if ports else {})
    if step == "clear":
        same(cache.get("page"), [1, 2])
        cache.clear()
        same(cache.get("page"), None)
        return
    cache.set_many({"page": [1, 2], "a1": 1, "a2": 2, "n": 4})
    with cache.lock("job", timeout=600):
        same((cache.incr("n"), cache.delete_pattern("a*")), (5, 2))
    same(cache.get_many(["a1", "n"]), {"n": 5})


FRAMEWORKS: dict[str, Framework] = {
    "Laravel": functools.partial(run, "php", FOLDER / "laravel.php"),
    "Rails": functools.partial(run, "ruby", FOLDER / "rails.rb"),
    "django-redis": by_django_redis,
}


def check(framework: Framework, ports: list[int]) -> None:
    zero, one = Client(ports[0]), Client(ports[0])
    zero.must("FLUSHALL")
    one.must("SELECT", 1)
    framework(f"redis://{HOST}:{ports[1]}/1", "use")
    same(zero("DBSIZE"), 0)
    keys = one.must("KEYS", "*")
    zero.must("MSET", *[word for key in keys for word in (key, "kept")])
    framework(f"redis://{HOST}:{ports[2]}/1", "clear")
    same((one("DBSIZE"), zero("MGET", *keys)), (0, ["kept"] * len(keys)))


def main() -> None:
    django.conf.settings.configure()
    with Cluster(3) as cluster, redis_server(cluster.folder) as (port, _):
        cluster.start()
        begun(cluster)
        for server, ports in ("Redis", [port] * 3), ("Syncline", [node.port for node in cluster]):
            for name, framework in FRAMEWORKS.items():
                check(framework, ports)
                print(f"{name:18} uses and clears only database 1 of {server}", flush=True)
        cluster[0].stop()
        for name, framework in FRAMEWORKS.items():
            for step in "use", "clear":
                framework("redis://syncline/1", step, *(node.port for node in cluster))
            print(f"{name:18} finds its node by Sentinel", flush=True)


if __name__ == "__main__":
    main()

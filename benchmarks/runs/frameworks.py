# SPDX-License-Identifier: Apache-2.0
"""The caches of Laravel, Rails and django-redis use database 1 and clear it, on a real Redis and then on three nodes.

Database 0 has keys of the same names, which must stay.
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
# It takes a URL and the step, which is `use` or `clear`.
Framework = Callable[[str, str], object]


def by_django_redis(url: str, step: str) -> None:
    cache = django_redis.cache.RedisCache(url, {})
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


if __name__ == "__main__":
    main()

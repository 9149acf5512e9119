# SPDX-License-Identifier: Apache-2.0
"""The runs of transactions count with django-redis itself, which only `.build-tools/libraries` has."""

from collections.abc import Callable

import django.conf
from django_redis.cache import RedisCache

from harness import HOST, Node

django.conf.settings.configure()


def by_django_redis(node: Node, name: str) -> Callable[[], int]:
    cache = RedisCache(f"redis://{HOST}:{node.port}/0", {})
    return lambda: cache.incr(name)

# SPDX-License-Identifier: Apache-2.0
"""These are 45 calls that programs make through 18 libraries for Redis. `libraries.py` runs them.

Each call gets the URL of an empty server and checks its own result, because several libraries hide errors.
"""

import asyncio
import concurrent.futures
import operator

import aiocache.lock
import beaker.cache
import cachelib
import cashews
import django.conf
import django.core.cache.backends.redis
import django_redis.cache
import dogpile.cache
import flask
import flask_caching
import flask_session
import limits
import pottery
import redis
import redis_lock
import redlock
import requests_cache
import rq
import sherlock
import throttled

from harness import same

django.conf.settings.configure()
CALLS = []


def call(library, what):
    return lambda work: CALLS.append((library, what, work))


def client(url):
    return redis.Redis.from_url(url)


def address(url):
    settings = client(url).get_connection_kwargs()
    return settings["host"], settings["port"]


def excludes(take, give_back, take_again):
    """A lock must keep a rival out, and let it in after the release."""
    same((bool(take()), bool(take_again())), (True, False))
    give_back()
    assert take_again()


def stores(put, get):
    put("k", {"a": 1})
    same(get("k"), {"a": 1})


def counts(increment):
    """Several threads show it if a library falls back to reading and writing."""
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        same(sorted(pool.map(lambda _: increment(), range(100))), list(range(1, 101)))


@call("redis-py", "set and get")
def _(url):
    same((client(url).set("k", 1, ex=60), client(url).get("k")), (True, b"1"))


@call("redis-py", "pipeline")
def _(url):
    same(client(url).pipeline().set("a", 1).incr("b").expire("b", 60).get("a").execute(), [True, 1, True, b"1"])


@call("redis-py", "transaction with WATCH")
def _(url):
    def add(pipeline):
        value = int(pipeline.get("n") or 0) + 1
        pipeline.multi()
        pipeline.set("n", value)
        return value

    counts(lambda server=client(url): server.transaction(add, "n", value_from_callable=True))


@call("redis-py", "lock")
def _(url):
    one, two = (client(url).lock("job", timeout=60, blocking=False) for _ in range(2))
    excludes(lambda: one.acquire() and one.extend(5) and one.reacquire(), one.release, two.acquire)


@call("redis-py", "publish")
def _(url):
    same(client(url).publish("news", "text"), 0)


def django_cache(url):
    return django.core.cache.backends.redis.RedisCache(url, {})


def django_redis_cache(url):
    return django_redis.cache.RedisCache(url, {})


for name, make in ("Django", django_cache), ("django-redis", django_redis_cache):
    @call(name, "set and get")
    def _(url, make=make):
        stores(make(url).set, make(url).get)

    @call(name, "set_many and get_many")
    def _(url, make=make):
        values = {f"k{number}": number for number in range(20)}
        make(url).set_many(values, 60)
        same(dict(make(url).get_many(values)), values)

    @call(name, "incr")
    def _(url, make=make):
        cache = make(url)
        cache.set("hits", 0)
        counts(lambda: cache.incr("hits"))


@call("django-redis", "lock")
def _(url):
    one, two = (django_redis_cache(url).lock("job", timeout=60, blocking=False) for _ in range(2))
    excludes(one.acquire, one.release, two.acquire)


@call("django-redis", "delete_pattern")
def _(url):
    cache = django_redis_cache(url)
    for key in "a1", "a2", "b":
        cache.set(key, 1)
    same((cache.delete_pattern("a*"), cache.keys("*")), (2, ["b"]))


def region(url, **arguments):
    return dogpile.cache.make_region().configure("dogpile.cache.redis", arguments={"url": url, **arguments})


@call("dogpile.cache", "set and get")
def _(url):
    stores(region(url).set, region(url).get)


@call("dogpile.cache", "set_multi with expiry")
def _(url):
    region(url, redis_expiration_time=60).set_multi({"a": 1, "b": 2})
    same(region(url).get_multi(["a", "b"]), [1, 2])


@call("dogpile.cache", "get_or_create under a lock")
def _(url):
    same(region(url, distributed_lock=True, thread_local_lock=False).get_or_create("k", lambda: 7), 7)
    same(client(url).keys(), [b"k"])


def with_cashews(work):
    async def run(url):
        cache = cashews.Cache()
        cache.setup(url, suppress=False)
        try:
            await work(cache)
        finally:
            await cache.close()

    return lambda url: asyncio.run(run(url))


@call("cashews", "set and get")
@with_cashews
async def _(cache):
    await cache.set("k", {"a": 1}, expire=60)
    same(await cache.get("k"), {"a": 1})


@call("cashews", "lock")
@with_cashews
async def _(cache):
    async with cache.lock("job", expire=60):
        assert await cache.is_locked("job")
    assert not await cache.is_locked("job")


@call("cashews", "incr with expiry")
@with_cashews
async def _(cache):
    same([await cache.incr("n", expire=60) for _ in range(2)], [1, 2])
    assert 0 < await cache.get_expire("n") <= 60


@call("cashews", "tags")
@with_cashews
async def _(cache):
    await cache.set("k", 1, expire=60, tags=["t"])
    await cache.delete_tags("t")
    same(await cache.get("k"), None)


def with_aiocache(work):
    async def run(url):
        async with aiocache.RedisCache(endpoint=address(url)[0], port=address(url)[1]) as cache:
            await work(cache)

    return lambda url: asyncio.run(run(url))


@call("aiocache", "set and get")
@with_aiocache
async def _(cache):
    await cache.set("k", {"a": 1}, ttl=60)
    same(await cache.get("k"), {"a": 1})


@call("aiocache", "multi_set with expiry")
@with_aiocache
async def _(cache):
    await cache.multi_set([("a", 1), ("b", 2)], ttl=60)
    same(await cache.multi_get(["a", "b"]), [1, 2])


@call("aiocache", "OptimisticLock")
@with_aiocache
async def _(cache):
    await cache.set("k", "old")
    async with aiocache.lock.OptimisticLock(cache, "k") as lock:
        await lock.cas("new")
    same(await cache.get("k"), "new")


@call("cachelib", "set and get")
def _(url):
    cache = cachelib.RedisCache(*address(url))
    stores(cache.set, cache.get)


@call("cachelib", "set_many and get_many")
def _(url):
    cache = cachelib.RedisCache(*address(url))
    same((cache.set_many({"a": 1, "b": 2}), cache.get_many("a", "b")), (["a", "b"], [1, 2]))


@call("Flask-Caching", "memoize")
def _(url):
    app, computed = flask.Flask("site"), []
    cache = flask_caching.Cache(app, config={"CACHE_TYPE": "RedisCache", "CACHE_REDIS_URL": url})

    @cache.memoize(60)
    def double(number):
        computed.append(number)
        return 2 * number

    with app.app_context():
        same((double(2), double(2), computed), (4, 4, [2]))


@call("Flask-Session", "a session")
def _(url):
    app = flask.Flask("site")
    app.config.update(SESSION_TYPE="redis", SESSION_REDIS=client(url), TESTING=True)
    flask_session.Session(app)

    @app.get("/")
    def visit():
        flask.session["visits"] = flask.session.get("visits", 0) + 1
        return str(flask.session["visits"])

    browser = app.test_client()
    same([browser.get("/").text for _ in range(2)], ["1", "2"])


def beaker_cache(url):
    return beaker.cache.Cache("site", type="ext:redis", url=url, expire=60)


@call("Beaker", "put and get")
def _(url):
    stores(beaker_cache(url).put, beaker_cache(url).get)


@call("Beaker", "get with createfunc, under a lock")
def _(url):
    same(beaker_cache(url).get("k", createfunc=lambda: 7), 7)
    same(len(client(url).keys()), 1)


@call("requests-cache", "responses")
def _(url):
    responses = requests_cache.RedisCache(connection=client(url)).responses
    responses["k"] = requests_cache.CachedResponse(status_code=204)
    same(responses["k"].status_code, 204)


@call("requests-cache", "redirects")
def _(url):
    redirects = requests_cache.RedisCache(connection=client(url)).redirects
    redirects["from"] = "to"
    same(redirects["from"], "to")


for name, strategy in [("fixed window", limits.strategies.FixedWindowRateLimiter),
                       ("sliding window counter", limits.strategies.SlidingWindowCounterRateLimiter),
                       ("moving window", limits.strategies.MovingWindowRateLimiter)]:
    @call("limits", name)
    def _(url, strategy=strategy):
        storage = limits.storage.storage_from_string(url)
        same([strategy(storage).hit(limits.parse("2/day"), "ada") for _ in range(3)], [True, True, False])
        same(storage.reset(), 1)


for name in "fixed_window", "sliding_window", "gcra", "token_bucket":
    @call("throttled-py", name.replace("_", " "))
    def _(url, name=name):
        limiter = throttled.Throttled(using=name, quota=throttled.per_day(2), store=throttled.RedisStore(server=url))
        same([limiter.limit("ada").limited for _ in range(3)], [False, False, True])


@call("pottery", "Redlock")
def _(url):
    one, two = (pottery.Redlock(key="job", masters={client(url)}, raise_on_redis_errors=True) for _ in range(2))
    excludes(lambda: one.acquire() and one.locked() and not one.extend(), one.release,
             lambda: two.acquire(blocking=False))


@call("pottery", "NextID")
def _(url):
    numbers = pottery.NextID(key="ids", masters={client(url)}, raise_on_redis_errors=True)
    same([next(numbers), next(numbers)], [1, 2])


@call("pottery", "RedisDict")
def _(url):
    same(dict(pottery.RedisDict({"a": 1}, redis=client(url), key="d")), {"a": 1})


@call("redlock-py", "lock")
def _(url):
    manager, held = redlock.Redlock([url], retry_count=1), []
    excludes(lambda: held.append(manager.lock("job", 60_000)) or held[0], lambda: manager.unlock(held[0]),
             lambda: manager.lock("job", 60_000))


@call("sherlock", "RedisLock")
def _(url):
    one, two = (sherlock.RedisLock("job", client=client(url), expire=60) for _ in range(2))
    excludes(one.acquire, one.release, lambda: two.acquire(blocking=False))
    two.release()


@call("python-redis-lock", "lock")
def _(url):
    one, two = (redis_lock.Lock(client(url), "job", expire=60) for _ in range(2))
    excludes(one.acquire, one.release, lambda: two.acquire(blocking=False))


@call("RQ", "enqueue")
def _(url):
    queue = rq.Queue(connection=client(url))
    queue.enqueue(operator.add, 1, 2)
    same(len(queue), 1)

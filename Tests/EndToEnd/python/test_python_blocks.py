# SPDX-License-Identifier: Apache-2.0
"""A block never runs without its lock, and never keeps it, whatever its program does."""

import asyncio
import contextlib
import gc
import itertools
import select
import socket
import sys
import threading
from subprocess import PIPE

import pytest
import syncline
import syncline.asyncio
from syncline._io.waits import Signal

from harness import DEADLINE, eventually, run, spawn
from support.blocking import for_driver
from support.locks import is_free, outlast, token_of


@pytest.fixture
def threaded(cluster):
    with syncline.Client(cluster[0].endpoint) as client:
        yield client


def run_program(text, *words):
    done = run(sys.executable, "-Werror", "-Wignore::DeprecationWarning", "-uc", text, *words)
    assert done.stderr == ""
    return done.stdout.split()


def test_a_decorator_protects_its_code_or_refuses_it(cluster, threaded, name):
    def function():
        return not is_free(cluster[0], name)

    def generator():
        yield function()

    async def coroutine():
        return function()

    async def stream():
        yield function()

    lock, other = threaded.lock(name), syncline.asyncio.Client(cluster[0].endpoint).lock(name)
    assert lock(function)() and list(lock(generator)()) == [True] and asyncio.run(other(coroutine)())
    for wrong in coroutine, stream, lambda: coroutine(), lambda: generator(), contextlib.contextmanager(generator):
        with pytest.raises(TypeError):
            lock(wrong)()
    for wrong in generator, stream:
        with pytest.raises(TypeError):
            other(wrong)
    assert not function()


def test_threads_that_share_a_lock_exclude_each_other_and_release_only_their_own(threaded, name, beside):
    lock = threaded.lock(name)
    with lock:
        assert not beside(lock.acquire, blocking=False).result() and not beside(lock.owned).result()
        assert isinstance(beside(lock.release).exception(), RuntimeError) and lock.owned()
    assert len({each.result(DEADLINE) for each in [beside(token_of, lock) for _ in range(20)]}) == 20


def test_a_lock_ends_with_the_thread_or_task_that_could_release_it(cluster, threaded, name, caplog):
    async def acquire(lock, then):
        # This awaits the call in another task, which ends first.
        assert await asyncio.ensure_future(lock.acquire())
        await then()

    async def stop():
        loop.stop()
        await loop.create_future()

    client, loop, seen = syncline.asyncio.Client(cluster[0].endpoint), asyncio.new_event_loop(), []
    with threaded.session(600) as session, contextlib.closing(asyncio.new_event_loop()) as other:
        kept = threaded.lock(f"{name}-kept")
        kept.acquire()
        for lock in threaded.lock(f"{name}-1", ttl=600), session.lock(f"{name}-2", on_change=seen.append):
            thread = threading.Thread(target=lock.acquire)
            thread.start()
            thread.join()
        tasks = [other.create_task(acquire(client.lock(f"{name}-3", ttl=600), lambda: asyncio.sleep(0))),
                 loop.create_task(acquire(client.lock(f"{name}-4", ttl=600), stop))]
        other.run_until_complete(tasks[0])
        loop.run_forever()
        eventually("three are free", lambda: all(is_free(cluster[0], f"{name}-{each}") for each in "123"))
        assert not is_free(cluster[0], f"{name}-4")
        loop.close()
        eventually("the last is free", lambda: is_free(cluster[0], f"{name}-4"))
        kept.release()
    # asyncio would otherwise report the pending task during another test.
    del tasks
    gc.collect()
    assert seen == [syncline.State.LOST] and caplog.text.count("that acquired it has ended") == 4


BY_HAND = """
import asyncio, sys, syncline, syncline.asyncio
client, name, tokens = syncline.asyncio.Client(sys.argv[1]), sys.argv[2], []

async def work(grant):
    tokens.append(grant.token)
    if len(tokens) < 3:
        await client.call("LOCK.BREAK", name, "REASON", "test")
    return len(set(tokens))

async def main():
    lock = client.lock(name)
    print(await lock.acquire(), await lock.acquire(timeout=0.01), await lock.locked(), lock.grant.name)
    await lock.release()
    print(await lock.locked(), lock.owned(), await client.lead(name, "me", work))
    await client.aclose()

asyncio.run(main())
"""


def test_a_lock_is_taken_by_hand_and_a_leader_campaigns_again(cluster, driver, name):
    printed = run_program(for_driver(BY_HAND, driver), cluster[0].endpoint, name)
    assert printed == ["True", "False", "True", name, "False", "False", "3"]


class Alarm(TimeoutError, ValueError, TypeError, IndexError, RuntimeError):
    """An error that the package might take for one of its own."""


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("kind, direct", [(Alarm, 16), (KeyboardInterrupt, 0)])
def test_an_exception_at_any_line_reaches_the_caller_and_strands_no_lock(threaded, name, kind, direct, monkeypatch):
    def trace(frame, event, _):
        # A generator that is being freed cannot raise to anybody.
        if not frame.f_code.co_filename.startswith(syncline.__path__[0]) or frame.f_code.co_name == "<genexpr>":
            return None
        if event == "line" and (place := (frame.f_code, frame.f_lineno)) not in tried:
            tried.add(place)
            raise error
        return trace

    # Without direct waits, each goes through a line inside the client.
    monkeypatch.setattr("syncline._core.crowd.MAX_DIRECT", direct)
    # As in a notebook, the locks and the tracebacks live on.
    kept = []
    with threaded.session(600, namespace=name) as session:
        for make in session.lock, lambda each: threaded.lock(each, ttl=600, namespace=name):
            tried = set()
            for count in itertools.count():
                lock, error = make(f"{len(kept)}"), kind()
                kept.append((lock, error))
                try:
                    # The finalizer of another client would swallow the exception.
                    gc.disable()
                    sys.settrace(trace)
                    with lock:
                        pass
                    break
                except kind as caught:
                    assert caught is error
                finally:
                    sys.settrace(None)
                    gc.enable()
            assert len(tried) == count > 150
        eventually("all are free", lambda: not threaded.call("LOCK.LIST", "NAMESPACE", name)["locks"])
        assert all(token_of(lock) for lock, _ in kept[:100])
    kept.clear()
    gc.collect()


def test_endless_cancellations_at_any_step_strand_no_lock(cluster, name):
    async def hold(lock):
        async with lock:
            await asyncio.sleep(0)

    async def main():
        async with syncline.asyncio.Client(cluster[0].endpoint) as client, client.session(600) as session:
            async with session.lock(f"{name}-outer"):
                for steps, lock in itertools.product(range(30), [session.lock(name), client.lock(name, ttl=600)]):
                    task = asyncio.create_task(hold(lock))
                    for _ in range(steps ** 2):
                        await asyncio.sleep(0)
                    while task.cancel():
                        await asyncio.sleep(0)
                    await hold(client.lock(name, wait=DEADLINE))

    asyncio.run(main())


def test_a_client_serves_several_loops_and_renews_while_they_are_blocked(cluster, name, beside):
    class Unwatching(asyncio.SelectorEventLoop):
        add_reader = asyncio.AbstractEventLoop.add_reader
        add_writer = asyncio.AbstractEventLoop.add_writer

    async def job():
        async with client.lock(name, ttl=2, mode="shared") as grant:
            outlast(cluster[0], 2_100)
            return await client.call("LOCK.CHECK", name, "TOKEN", grant.token)

    client = syncline.asyncio.Client(cluster[0].endpoint)
    with contextlib.closing(Unwatching()) as loop:
        jobs = beside(asyncio.run, job()), beside(loop.run_until_complete, job())
        assert [each.result(DEADLINE) for each in jobs] == [1, 1]


def test_an_asyncio_worker_takes_a_plain_function(cluster, name):
    async def main():
        async with syncline.asyncio.Client(cluster[0].endpoint) as client:
            queue = client.queue(name)
            await queue.publish("")
            worker = queue.work(lambda _: worker.stop())
            await worker.join()
            assert (await queue.stats())["acked_total"] == 1

    asyncio.run(main())


def test_a_worker_waits_for_a_handler_that_has_acknowledged_by_itself(cluster, threaded, name):
    def handle(message):
        queue.ack(message)
        worker.stop()
        outlast(cluster[0], 2_000)
        finished.append(message.id)

    queue, finished = threaded.queue(name), []
    worker = queue.work(handle)
    sent = queue.publish("")
    worker.join()
    assert finished == [sent]


def test_a_dropped_client_gives_its_thread_back(cluster, name):
    class Service:
        def token(self):
            return "any"

    before, service = set(threading.enumerate()), Service()
    service.client = syncline.Client(cluster[0].endpoint, token=service.token)
    assert token_of(service.client.lock(name))
    [keeper] = set(threading.enumerate()) - before
    del service
    eventually("it ends", lambda: gc.collect() >= 0 and not keeper.is_alive())


STARVED = """
import asyncio, contextlib, os, resource, sys, threading, syncline, syncline.asyncio
client = syncline.asyncio.Client(sys.argv[2:], spread=False, token=lambda: os.close(os.dup(0)) or "any")
start, lock = threading.Thread.start, client.lock(sys.argv[1], ttl=6)

def refuse(_):
    raise RuntimeError("can't start new thread")

async def main():
    threading.Thread.start = refuse
    with contextlib.suppress(RuntimeError):
        print(await lock.acquire())
    threading.Thread.start = start
    async with lock:
        threading.Thread.start = refuse
        resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))
        with contextlib.suppress(OSError):
            while True:
                os.dup(0)
        print("held")
        input()

asyncio.run(main())
"""


def test_renewing_moving_and_releasing_need_no_thread_and_no_descriptor(cluster, relay, driver, name):
    words = "-uc", for_driver(STARVED, driver), name, relay.endpoint, cluster[1].endpoint
    with spawn(sys.executable, *words, stdin=PIPE, stdout=PIPE, text=True) as program:
        assert program.stdout.readline() == "held\n"
        relay.is_cut = True
        outlast(cluster[1], 6_100)
        assert not is_free(cluster[1], name)
        program.communicate("\n", DEADLINE)
    assert program.returncode == 0 and is_free(cluster[1], name)


def test_all_renewals_share_two_calls_of_the_system_if_the_answers_are_there(cluster, threaded, name, monkeypatch):
    def send(self, data, real=socket.socket.send):
        sent = real(self, data)
        if count := bytes(data).count(b"RENEW"):
            # The answers come while another thread keeps the GIL.
            lines = sum(map(bytes(data).count, [b"RENEW", b"LOCK.CHECK", b"QUEUE.EXTEND"]))
            eventually("all have come", lambda: select.select([self], [], [], 0)[0]
                       and self.recv(1 << 16, socket.MSG_PEEK).count(b"\n") == lines)
            is_noting.append(True)
            rounds.append([count])
        return sent

    def note(frame, event, function):
        if threading.get_ident() == keeper and is_noting:
            if event == "c_call" and function.__qualname__.startswith(("socket.", "poll.", "lock.")):
                rounds[-1].append(function.__name__)
            elif event == "call" and frame.f_code is Signal.set.__code__:
                is_noting.clear()

    rounds, is_noting, keeper, may_end = [], [], None, threading.Event()
    monkeypatch.setattr(socket.socket, "send", send)
    threading.setprofile(note)
    with contextlib.ExitStack() as stack:
        stack.callback(threading.setprofile, None)
        for each in range(3):
            stack.enter_context(threaded.lock(name, ttl=3, namespace=f"{name}-{each}"))
            threaded.queue(f"{name}-{each}").publish("")
            stack.enter_context(threaded.queue(f"{name}-{each}").work(lambda _: may_end.wait(DEADLINE), ttl=3))
        stack.callback(may_end.set)
        keeper = threaded._cluster().keeper.scheduler._thread
        eventually("one send renews all six, and one call reads the answers", lambda: [6, "recv"] in rounds[:-1])


ABANDONED = """
import asyncio, sys, syncline, syncline.asyncio

async def rows():
    async with syncline.asyncio.Client(sys.argv[1]).lock(sys.argv[2], ttl=600):
        print("held")
        yield

async def main():
    async for _ in kept:
        break

kept = rows()
asyncio.run(main())
"""


def test_a_generator_that_ends_with_its_program_releases(cluster, driver, name):
    assert run(sys.executable, "-c", for_driver(ABANDONED, driver), cluster[0].endpoint, name).stdout == "held\n"
    assert is_free(cluster[0], name)


GEVENT = """
from gevent import monkey; monkey.patch_all()
import os, queue, sys, syncline
client, name, handled = syncline.Client(sys.argv[1]), sys.argv[2], queue.Queue()
with client, client.lock(name), client.queue(name).work(handled.put, 4):
    client.queue(name).publish("")
    handled.get()
    if (child := os.fork()) == 0:
        for _ in range(50):
            client.queue(name).publish("")
        print(handled.qsize())
        os._exit(0)
    os.waitpid(child, 0)
    print(len({handled.get().id for _ in range(50)}))
"""


def test_under_gevent_a_fork_leaves_the_worker_and_the_lock_to_its_parent(cluster, name):
    assert run(sys.executable, "-uc", GEVENT, cluster[0].endpoint, name).stdout.split() == ["0", "50"]

# SPDX-License-Identifier: Apache-2.0
"""Eight processes increment a counter in SQLite under a lock, while nodes are killed and holders are stopped.

The fence alone would save the counter from a broken lock. So a holder that it refuses must also know of its loss.
"""

import asyncio
import contextlib
import os
import signal
import sqlite3
import sys

import syncline
import syncline.asyncio

PASSING = syncline.LockLost, syncline.Unavailable, syncline.OutcomeUnknown
TTL = 2


def opened(path):
    db = sqlite3.connect(path, timeout=30, isolation_level=None)
    db.executescript("PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL")
    return lambda statement, *values: db.execute(statement, values).fetchall()


def increment(sql, grant):
    """Returns whether this process was stopped until another had the lock."""
    read = sql("UPDATE counter SET token = ? WHERE token < ? RETURNING value", grant.token, grant.token)
    if was_stopped := read and sql("UPDATE counter SET stopped = ? WHERE stopped = -1 RETURNING 1", os.getpid()):
        signal.raise_signal(signal.SIGSTOP)
    write = "UPDATE counter SET value = ?, writes = writes + 1 WHERE token = ? RETURNING 1"
    if not read or not sql(write, read[0][0] + 1, grant.token):
        sql("UPDATE counter SET fenced = fenced + 1, unaware = unaware + ?", grant.state is not syncline.State.LOST)
    return was_stopped


@contextlib.contextmanager
def first_check(sql):
    try:
        yield
    except syncline.LockLost:
        sql("UPDATE counter SET raised = raised + 1")


def by_threads(sql):
    client = syncline.Client()
    while True:
        with contextlib.suppress(*PASSING), client.lock("counter", ttl=TTL) as grant:
            if increment(sql, grant):
                with first_check(sql):
                    grant.check()


async def by_tasks(sql):
    client = syncline.asyncio.Client()
    while True:
        with contextlib.suppress(*PASSING):
            async with client.lock("counter", ttl=TTL) as grant:
                if increment(sql, grant):
                    with first_check(sql):
                        await grant.check()


def count_under_faults(driver, rounds):
    """Returns the increments that were written and those that were lost."""
    from harness import Cluster, eventually, same, spawn

    def column(name):
        same([each.poll() for each in processes], [None] * 8)
        return sql(f"SELECT {name} FROM counter")[0][0]

    def advance():
        goal = column("value") + 50
        eventually("the counter goes on", lambda: column("value") >= goal)

    with Cluster(3, flags=["--shards", 1]) as cluster, contextlib.ExitStack() as stack:
        cluster.start()
        sql = opened(path := cluster.path("counter.db"))
        sql("CREATE TABLE counter AS SELECT 0 value, 0 token, 0 writes, 0 stopped, 0 fenced, 0 unaware, 0 raised")
        env = {"SYNCLINE_ENDPOINTS": ",".join(node.endpoint for node in cluster)}
        processes = [stack.enter_context(spawn(sys.executable, __file__, driver, path, env=env)) for _ in range(8)]
        for process in processes:
            stack.callback(process.kill)
        for number in range(rounds):
            advance()
            cluster[number % 3].kill()
            sql("UPDATE counter SET stopped = -1")
            eventually("a holder stops", lambda: column("stopped") > 0)
            os.waitid(os.P_PID, column("stopped"), os.WSTOPPED)
            advance()
            os.kill(column("stopped"), signal.SIGCONT)
            eventually("its first check raises", lambda: column("raised") == number + 1)
            cluster[number % 3].start()
        assert column("fenced") >= rounds and column("unaware") == 0
        return column("writes"), column("writes - value")


if __name__ == "__main__":
    if sys.argv[1] == "asyncio":
        asyncio.run(by_tasks(opened(sys.argv[2])))
    by_threads(opened(sys.argv[2]))

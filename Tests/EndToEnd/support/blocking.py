# SPDX-License-Identifier: Apache-2.0
"""The asyncio client behind the methods of the threaded one, so that one test serves both."""

import asyncio
import concurrent.futures
import functools
import inspect
import threading

WITHOUT_ASYNCIO = {"asyncio.Client": "Client", "asyncio.run": "", "async ": "", "await ": "", "_async": "", "Async": "",
                   "aclose": "close"}


def for_driver(program, driver):
    """Turns a program for asyncio into one for threads."""
    for words in WITHOUT_ASYNCIO.items() if driver == "threads" else []:
        program = program.replace(*words)
    return program


@functools.cache
def loop():
    made = asyncio.new_event_loop()
    threading.Thread(target=made.run_forever, daemon=True).start()
    return made


class Blocking:
    def __init__(self, inner):
        self.inner = inner

    def __getattr__(self, name):
        async def call(*given, **named):
            if name == "work" and callable(given[0]):
                given = functools.partial(asyncio.to_thread, given[0]), *given[1:]
            result = member(*given, **{key: getattr(value, "inner", value) for key, value in named.items()})
            return await result if inspect.iscoroutine(result) else result and Blocking(result)

        if not callable(member := getattr(self.inner, name)):
            return member
        return lambda *given, **named: asyncio.run_coroutine_threadsafe(call(*given, **named), loop()).result()

    def __enter__(self):
        async def block():
            async with self.inner as value:
                entered.set_result(Blocking(value))
                await self._left.wait()

        entered, self._left = concurrent.futures.Future(), asyncio.Event()
        self._task = asyncio.run_coroutine_threadsafe(block(), loop())
        concurrent.futures.wait([entered, self._task], return_when="FIRST_COMPLETED")
        return entered.result() if entered.done() else self._task.result()

    def __exit__(self, kind, *_):
        loop().call_soon_threadsafe(self._left.set)
        if self._task.exception() and not kind:
            self._task.result()

# SPDX-License-Identifier: Apache-2.0
"""Sockets, clocks, and the three ways to run the package's coroutines: in a thread, a task or the keeper's scheduler.

Those coroutines yield a `Wait` to whoever runs them, so connections belong to no thread and no event loop. A signal
handler can raise anything between any two statements. So there is no mutex, and no error is caught by a built-in type
alone on a caller's thread.
"""

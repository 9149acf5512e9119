# SPDX-License-Identifier: Apache-2.0
"""The rules of sessions, retries and workers. Every socket, clock, thread and random number comes from a `Driver`.

They are coroutines for both drivers. The threaded one blocks where the other suspends, and so needs no event loop.
"""

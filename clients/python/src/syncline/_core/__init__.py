# SPDX-License-Identifier: Apache-2.0
"""The rules of sessions, retries and workers, as coroutines that `_io` runs for threads and for asyncio."""

# SPDX-License-Identifier: Apache-2.0
"""This divides the profile of a whole node into stages, by the names of its functions."""

import functools
import re
from collections import Counter, defaultdict

from .callgrind import Profile
from .costs import Cost

# A mangled name has each module and type after its length. A function belongs to the stage whose pattern comes first
# in its name, so code that is specialised for a type counts for that type. Inlined code counts for its caller.
PATTERNS = {
    "front end": r"Syncline(RESP|RedisCommands|Catalogue|LoopSupport)",
    "services": r"Syncline(Services|Ports|AccessCore|ScriptCore)",
    "router": r"SynclineReplica\d+Router",
    "turn": r"Syncline(Engine|PlacementCore)",
    "replica": r"SynclineReplica",
    "Raft": r"SynclineRaftCore",
    "locks, queues and cache": r"Syncline(Lock|Queue|Cache)Core",
    "frames and records": r"Syncline(Wire|Transport)",
    "log": r"SynclineStorage|crc32",
    "metrics": r"SynclineTelemetry",
    "NIO": r"\d_?NIO|^CNIO",
}
# These serve all stages.
PRIMITIVES, RUNTIME, LIBRARY = "containers and byte codec", "Swift's runtime and library", "allocator and C library"
STAGES = [*PATTERNS, PRIMITIVES, RUNTIME, LIBRARY]
RETAINS = {"swift_retain", "swift_retain_n"}
MALLOCS = {"malloc", "calloc", "posix_memalign"}
CLOCK = "clock.so"


@functools.cache
def stage_of(function: str) -> str | None:
    """Returns nothing for a function that serves all stages."""
    found = [(match.start(), order, stage) for order, (stage, pattern) in enumerate(PATTERNS.items())
             if (match := re.search(pattern, function))]
    return min(found)[2] if found else None


def calls_by_stage(profile: Profile, functions: set[str]) -> dict[str, float]:
    """Counts the calls of functions. Those from shared code go to its callers, in proportion to their calls of it."""
    callers: dict[str, Counter[str]] = defaultdict(Counter)
    for (caller, callee), count in profile.calls.items():
        if count and caller not in functions:
            callers[callee][caller] += count
    found: dict[str, float] = defaultdict(float)

    def hand_up(function: str, count: float, path: set[str]) -> None:
        others = {caller: calls for caller, calls in callers[function].items() if caller not in path}
        if (stage := stage_of(function)) or not others:
            found[stage or RUNTIME] += count
            return
        for caller, calls in others.items():
            hand_up(caller, count * calls / sum(others.values()), path | {caller})

    for function in functions:
        hand_up(function, callers[function].total(), {function})
    return found


def costs_by_stage(profile: Profile, operations: int) -> dict[str, Cost]:
    """Returns the cost of one operation, without that of the clock which stands in for the real one."""
    instructions: Counter[str] = Counter()
    for (file, function), count in profile.own.items():
        shared = LIBRARY if ".so" in file else PRIMITIVES if "SynclinePrimitives" in function else RUNTIME
        if file != CLOCK:
            instructions[stage_of(function) or shared] += count
    retains, mallocs = calls_by_stage(profile, RETAINS), calls_by_stage(profile, MALLOCS)
    return {stage: Cost(instructions[stage] / operations, retains[stage] / operations, mallocs[stage] / operations)
            for stage in STAGES}

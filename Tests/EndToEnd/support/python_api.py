# SPDX-License-Identifier: Apache-2.0
"""Prints the Python package's public names, and the place and default of each parameter."""

import inspect
from collections.abc import Iterator

import syncline
import syncline.asyncio


def facts() -> Iterator[str]:
    for module in syncline, syncline.asyncio:
        for title in module.__all__:
            kind, path = getattr(module, title), f"{module.__name__}.{title}"
            yield from (f"{path} is {base.__name__}" for base in kind.__mro__ if base.__name__ in module.__all__)
            own = {name for base in kind.__mro__ if base.__module__.startswith("syncline") for name in vars(base)}
            special = ["__enter__", "__aenter__", *(["__init__"] if title in ("Client", "Message") else [])]
            for name in sorted(own | set(getattr(kind, "__members__", ()))):
                if not name.startswith("_") or name in special:
                    yield from member_facts(f"{path}.{name}", getattr(kind, name))


def member_facts(path: str, member: object) -> Iterator[str]:
    if not inspect.isfunction(member):
        yield path
        return
    parameters = list(inspect.signature(member).parameters.values())[1:]
    yield f"{path}({', '.join(each.name for each in parameters if each.default is each.empty)})"
    for place, each in enumerate(parameters):
        if each.default is not each.empty:
            yield f"{path} {'*' if each.kind is each.KEYWORD_ONLY else place} {each.name}={each.default!r}"


if __name__ == "__main__":
    print(*facts(), sep="\n")

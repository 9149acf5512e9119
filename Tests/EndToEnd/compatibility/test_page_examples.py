# SPDX-License-Identifier: Apache-2.0
"""The examples in the pages work. support/pages.py explains how one is written."""

import re

import pytest

from harness import ROOT
from support.pages import check

PAGES = ["README.md", "docs/LOCKS.md", "docs/OPERATING.md", "docs/QUEUES.md", "docs/CACHE.md", "docs/TRANSACTIONS.md",
         "docs/MONITORING.md", "docs/TUTORIAL.md", "docs/SQS.md", "docs/FAILOVER.md", "docs/REDIS.md"]
WRONG_PAGES = {
    "other-output": ("```console\n$ echo one\none\n$ echo two\nthree…\n```", 4),
    "unexpected-output": ("```console\n$ echo unexpected\n```", 2),
    "failure-in-a-pipe": ("```console\n$ false | cat\n```", 2),
    "failure-in-a-script": ("```sh\nfalse\ntrue\n```", 2),
    "other-output-of-python": ("```python\nprint(1)\n```\n\n```output\n2\n```", 2),
    "unmarked-block": ("```swift\nlet isMarked = false\n```", 2),
    "other-source": ("<!-- compiled from Tests/ClusterTests/LockExample.swift -->\n```swift\nimport Other\n```", 3),
    "indented-code": ("Indented code is not run:\n\n    echo hidden", 3),
}


@pytest.mark.needs("jq")
@pytest.mark.parametrize("page", PAGES)
def test_every_example_prints_what_its_page_shows(page):
    check(ROOT / page)


@pytest.mark.parametrize("text, line", WRONG_PAGES.values(), ids=WRONG_PAGES)
def test_a_wrong_page_fails_and_the_failure_names_the_line(tmp_path, text, line):
    path = tmp_path / "wrong.md"
    path.write_text(f"{text}\n\n<!-- starts its own nodes -->\n", "utf-8")
    with pytest.raises(AssertionError, match=f"^{re.escape(str(path))}:{line}: "):
        check(path)

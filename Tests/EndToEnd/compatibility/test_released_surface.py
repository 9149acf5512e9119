# SPDX-License-Identifier: Apache-2.0
"""What programs may use of a released version stays. Whatever is new is welcome."""

from harness import program
from support.released_surface import noted, offered


def test_all_that_was_released_is_still_offered():
    assert noted()
    gone = sorted(noted() - offered(program()))
    assert not gone, "\n".join(["These are gone:", *gone])


def test_all_that_the_last_release_offers_is_noted(old_program):
    missing = sorted(offered(old_program) - noted())
    assert not missing, "\n".join(["Released/surface.txt lacks these:", *missing])

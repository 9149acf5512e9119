# SPDX-License-Identifier: Apache-2.0
"""Memory and disk stay flat under a steady load. `make soak-run` is the long form."""

import pytest

from support.soak import soak


@pytest.mark.deep
def test_nothing_grows_after_the_warm_up():
    soak(lambda rounds: rounds < 60)

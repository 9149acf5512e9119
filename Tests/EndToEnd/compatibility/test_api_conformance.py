# SPDX-License-Identifier: Apache-2.0
"""A short search by Schemathesis. benchmarks/runs/api_conformance.py makes a longer one."""

import pytest

from support.conformance import search


@pytest.mark.deep
def test_every_route_succeeds_and_every_answer_conforms_to_the_openapi_document():
    search()
